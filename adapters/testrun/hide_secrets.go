package testrun

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

const (
	mask       = "***"
	secretWord = `(?:password|passwd|passphrase|secret|token|key|authorization)`
	// shortestSecret keeps values such as "true" readable.
	shortestSecret = 6
)

// hideSecrets masks what may be a secret in the reason of a skip. The kit's own texts hold none, but a reason may quote an
// error of Docker, or come from a user's function that opens a server.
func hideSecrets(text string) string {
	for _, value := range secretsOfEnvironment() {
		text = strings.ReplaceAll(text, value, mask)
	}
	// Each pattern has two groups: the text before the secret, and the text after it.
	for _, pattern := range []string{
		`(://)\S+(@)`,                  // the login in a URL
		`([^\s:/]*:)[^\s/]\S*(@\w*\()`, // user:password@tcp(host) of MySQL
		// password=value or "token": value; the value may be quoted, or follow "Bearer" or "Basic"
		`(?i)(` + secretWord + `"?\s*[=:]\s*)(?:'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|(?:(?:bearer|basic)\s+)?\S+)()`,
	} {
		text = regexp.MustCompile(pattern).ReplaceAllString(text, "${1}"+mask+"${2}")
	}
	return text
}

// secretsOfEnvironment returns the longest value first, because it may contain another one.
func secretsOfEnvironment() (values []string) {
	secretName := regexp.MustCompile(`(?i)` + secretWord + `$`)
	passwordInURL := regexp.MustCompile(`://([^:/\s]*):(.+)@`)
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if secretName.MatchString(name) {
			values = append(values, value)
		}
		if login := passwordInURL.FindStringSubmatch(value); login != nil {
			values = append(values, login[2])
		}
	}
	values = slices.DeleteFunc(values, func(value string) bool {
		// CI jobs often use a server's name as its password. Masking that word in a remedy would give it away.
		isServerName := slices.Contains([]string{"postgres", "mariadb", "rabbitmq"}, value)
		return len(value) < shortestSecret || isServerName
	})
	slices.SortFunc(values, func(a, b string) int { return len(b) - len(a) })
	return values
}
