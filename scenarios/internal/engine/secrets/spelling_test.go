package secrets_test

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// printSpellings prints its argument in each escape, and in each pair of them.
const printSpellings = `
import base64, html, json, re, shlex, sys, urllib.parse as url
escapes = [
    str, repr, ascii, json.dumps, html.escape, shlex.quote, re.escape, url.quote, url.quote_plus,
    lambda s: url.quote(s, safe="!'()*~"), lambda s: repr(s.encode()), lambda s: s.replace("'", "''"),
    lambda s: s.encode("ascii", "xmlcharrefreplace").decode(),
]
encodings = [
    lambda s: base64.b64encode(b"me:" + s).decode(), lambda s: "id_" + base64.urlsafe_b64encode(b"user:" + s).decode(),
    lambda s: s.hex(), lambda s: s.hex(" ").upper(), lambda s: str(list(s)), lambda s: "".join("%%%02x" % b for b in s),
]
for first in escapes:
    once = first(sys.argv[1])
    for second in escapes: print(second(once))
    for encoding in encodings: print(encoding(once.encode()))
print("\x1b[31m" + sys.argv[1] + "\x1b[0m")
`

func TestSpellingsOfAnotherLanguageAreFound(t *testing.T) {
	testlevel.CI(t, "it starts Python for each password")
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip(err)
	}
	for _, password := range []string{`Zq7 "w/ö'Zq&<1>\n%41+Zq`, `!Zq(8)*~😀Zqx9$`, "пароль-ключ", "Zq'5@"} {
		secrets.Know("", password)
		out, err := exec.Command(python, "-X", "utf8", "-c", printSpellings, password).Output()
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(out)) {
			got := secrets.Hide("with " + line + "next")
			isMasked := strings.Contains(got, "***") && !strings.Contains(got, "Zq")
			if !isMasked || !strings.HasPrefix(got, "with ") || !strings.HasSuffix(got, "\nnext") {
				t.Errorf("%q becomes %q", line, got)
			}
		}
	}
}

func TestCredentialsOfCommandsAndRequestsAreLearned(t *testing.T) {
	secrets.KnowArguments([]string{
		"app", "--token", "first-0123", "-api-key=second-0123", "-Ddb.password=third-0123", "--db", "postgres://u:fourth@h",
		"exec app --client-secret 'fifth-0123'", "--routing-key", "orders.paid", "--no-auth", "--workers=4", "token.py", "consume-all",
	})
	secrets.KnowEnvironment([]string{"SENTRY_DSN=http://sixth01234567890@h/1", "AWS_SECRET=/seventh0123", "AUTH_HOST=localhost"})
	r := httptest.NewRequest("POST", "/", nil)
	r.Header = http.Header{"Cookie": {"session=eighth-0123; lang=en"}, "X-Auth": {"ninth-0123"}}
	secrets.KnowRequest(r)
	const learned = "first-0123 second-0123 third-0123 fourth fifth-0123 sixth01234567890 /seventh0123 eighth-0123 ninth-0123"
	if got := secrets.Hide(learned); strings.Trim(got, "* ") != "" {
		t.Error(got)
	}
	const harmless = "orders.paid --workers=4 consume-all localhost first_0123 GET cookie:7 Idempotency-Key: a1 token: 7"
	if got := secrets.Hide(harmless); got != harmless {
		t.Error(got)
	}
}

func TestPrintedHeadersAndFlagsAreMasked(t *testing.T) {
	for text, want := range map[string]string{
		"Cookie: a=hunt; b=er\nHost: h":              "Cookie: ***\nHost: h",
		`{'X-Auth': 'hunt er', 'Accept': 'all'}`:     `{'X-Auth': ***, 'Accept': 'all'}`,
		`[(b'set-cookie', b'a=hunter')]`:             `[(b'set-cookie', ***)]`,
		`{"HTTP_X_AUTH_TOKEN"=>"hunter"}`:            `{"HTTP_X_AUTH_TOKEN"=>***}`,
		`map[Cookie:[a=hunter] Host:[h]]`:            `map[Cookie:*** Host:[h]]`,
		`{ authorization: 'Token hunter', n: 1 }`:    `{ authorization: ***, n: 1 }`,
		`{'password': 'hunt er', 'n': 1}`:            `{'password': ***, 'n': 1}`,
		`app --token abc --db-password xy --port 80`: `app --token *** --db-password *** --port 80`,
	} {
		if got := secrets.Hide(text); got != want || secrets.Hide(got) != got {
			t.Errorf("%s\nbecomes %s\nwant    %s", text, got, want)
		}
	}
}
