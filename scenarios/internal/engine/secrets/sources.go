package secrets

import (
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
)

// KnowEnvironment learns the password of each connection string among these variables, and the value of each one whose name says
// that it is secret, such as PGPASSWORD or STRIPE_API_KEY.
func KnowEnvironment(variables []string) {
	inURL := regexp.MustCompile(`://([^:/\s]*):(\S+)@`)
	asUser := regexp.MustCompile(`https?://([^:/@\s]{16,}):?@`) // as in the DSN of Sentry
	inMySQL := regexp.MustCompile(`^['"\s]*([^:/\s]*):(.+)@\w*(\(.*\))?/`)
	inKeywords := regexp.MustCompile(`(?:^|[\s?&'"])(?:ssl)?password\s*=\s*('(?:\\.|[^'\\])*'|[^\s&]+)`)
	user := regexp.MustCompile(`\buser\s*=\s*'?([^\s&']+)`)
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		if m := inURL.FindStringSubmatch(value); m != nil {
			Know(m[1], unescaped(m[2]))
		} else if m := inMySQL.FindStringSubmatch(value); m != nil && !strings.Contains(value, "://") {
			Know(m[1], m[2])
		}
		if m := asUser.FindStringSubmatch(value); m != nil {
			Know("", unescaped(m[1]))
		}
		for _, m := range inKeywords.FindAllStringSubmatch(value, -1) {
			login := ""
			if found := user.FindStringSubmatch(value); found != nil {
				login = found[1]
			}
			// The keyword may be in a connection string, which quotes, or in the query of a URL, which escapes.
			Know(login, strings.NewReplacer(`\\`, `\`, `\'`, `'`).Replace(strings.Trim(m[1], `'"`)))
			Know(login, unescaped(m[1]))
		}
		if isSecretName(name) && isSecretValue(value) {
			Know("", strings.TrimSpace(value))
		}
	}
}

// KnowArguments is [KnowEnvironment] for a command line: --token VALUE counts as TOKEN=VALUE. An argument may be a
// whole command for a shell.
func KnowArguments(args []string) {
	words := strings.Fields(strings.Join(args, " "))
	for i, word := range words {
		words[i] = strings.Trim(word, `'"`)
	}
	KnowEnvironment(append(asVariables(args), asVariables(words)...))
}

// asVariables rewrites arguments as NAME=value. The name of a plain argument is the flag before it, if there is one.
func asVariables(args []string) (variables []string) {
	flag := ""
	for _, arg := range args {
		name, _, hasValue := strings.Cut(arg, "=")
		if hasValue && !strings.ContainsAny(name, " /") {
			variables = append(variables, arg)
		}
		isFlag := strings.HasPrefix(arg, "-")
		if !isFlag {
			variables = append(variables, flag+"="+arg)
		}
		flag = ""
		if isFlag && !hasValue {
			flag = arg
		}
	}
	return variables
}

func unescaped(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

// KnowRequest learns the credentials that a request to a provider carries in its headers and its query.
func KnowRequest(r *http.Request) {
	learn := func(name string, values []string) {
		for _, value := range values {
			credential := value[strings.LastIndex(value, " ")+1:] // without a scheme such as Bearer
			if isSecretName(name) && isSecretValue(credential) {
				KnowForNow(credential)
			}
		}
	}
	for name, values := range r.Header {
		learn(name, values)
	}
	for name, values := range r.URL.Query() {
		learn(name, values)
	}
	for _, cookie := range r.Cookies() {
		learn("cookie", []string{cookie.Value})
	}
	if user, password, sent := r.BasicAuth(); sent { // some providers take their key as the user's name
		learn("authorization", []string{user, password})
	}
}

// isSecretName reports whether the name of a variable, a flag, a header or a query parameter says that its value is secret.
func isSecretName(name string) bool {
	name = strings.ToLower(name)
	words := strings.FieldsFunc(name, func(r rune) bool { return r == '_' || r == '-' || r == '.' })
	if len(words) == 0 || name == "--routing-key" || name == "--partition-key" {
		return false
	}
	last := words[len(words)-1]
	switch {
	case slices.Contains([]string{"auth", "cookie", "credential", "credentials", "passphrase"}, last):
		return true
	case last == "pwd":
		return strings.HasSuffix(name, "_pwd") // MYSQL_PWD is a password, and PWD is the working directory
	case slices.Contains([]string{"file", "path", "dir", "url", "uri", "name", "prefix", "header"}, last):
		return false // the value only points to a secret, as in PASSWORD_FILE and TOKEN_URL
	case strings.Contains(name, "idempoten"):
		return false // an idempotency key is no secret
	}
	return slices.ContainsFunc(words, isSecretWord)
}

func isSecretWord(word string) bool {
	if word == "key" || word == "pass" {
		return true
	}
	suffixes := []string{"password", "passwd", "pwd", "secret", "token", "apikey", "authorization"}
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(word, suffix) })
}

// isSecretValue leaves out files, and what is too short or too plain to be told from other text, such as "true" or "postgres".
func isSecretValue(value string) bool {
	if len(value) < wordLength || isFile(value) {
		return false
	}
	isPlainWord := !strings.ContainsFunc(value, func(r rune) bool { return r < 'a' || r > 'z' })
	return !isPlainWord || len(value) > wordLength
}

// isFile asks the file system, because a key in base64 may begin with a slash, too.
func isFile(value string) bool {
	if !strings.HasPrefix(value, "/") {
		return false
	}
	_, err := os.Stat(value)
	return err == nil
}
