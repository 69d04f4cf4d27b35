package secrets_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

func TestNoPartOfPasswordIsShown(t *testing.T) {
	for _, text := range []string{
		"cannot parse `postgres://me:hunt@er@host/db`: no",
		"cannot parse `postgres://me:hunt/er?x=er@host/db`: no",
		"cannot parse `postgres://me:hunt er@host/db`: no",
		"cannot parse `postgres://host/db?user=me&password=hunt&er`: no",
		"redis://:hunter@host:1",
		"failed to connect to `user=me database=er@host/db`: lookup er@host: no such host",
		"host=h password=hunt er dbname=d",
		"host=h password = 'hunt er' dbname=d",
		"PGPASSWORD=hunter psql",
		"https://h/?pass=hunt%20er",
		`me:hunt@er@tcp(127.0.0.1:3306)/db: refused`,
		"Server=h;Pwd=hunter;Database=d",
	} {
		got := secrets.Hide(text)
		if strings.Contains(got, "hunt") || strings.Contains(strings.ReplaceAll(strings.ReplaceAll(got, "user", ""), "Server", ""), "er") {
			t.Errorf("%s\nbecomes %s", text, got)
		}
		if again := secrets.Hide(got); again != got {
			t.Errorf("%s\nbecomes %s", got, again)
		}
	}
	for _, text := range []string{"", "password authentication failed for user \"x\"", "the claim of a@b is stale", "connection refused\nby 127.0.0.1:5432"} {
		if got := secrets.Hide(text); got != text {
			t.Errorf("%q becomes %q, but it has no password", text, got)
		}
	}
	err := secrets.Mask(&fs.PathError{Op: "password=hunter", Err: fs.ErrExist})
	if !errors.Is(err, fs.ErrExist) || strings.Contains(err.Error(), "hunter") {
		t.Errorf("error %v", err)
	}
}

func TestSecretsAreFoundByPattern(t *testing.T) {
	for text, want := range map[string]string{
		`{Addr:h:1 Password:hunter DB:0}`:                           `{Addr:h:1 Password:*** DB:0}`,
		`Config{Password:"hunt \"er", DB:0}`:                        `Config{Password:***, DB:0}`,
		`{"client_secret": "hunt er","n":1}`:                        `{"client_secret": ***,"n":1}`,
		`map[Authorization:[Bearer hunter.hunter]]`:                 `map[Authorization:[Bearer ***]]`,
		`map[X-Api-Key:[hunter] Accept:[*/*]]`:                      `map[X-Api-Key:*** Accept:[*/*]]`,
		`POST /bot123456:AAH7hunter9x/sendMessage`:                  `POST /***/sendMessage`,
		`Post "https://h/services/T0A1/B2C3/Zx9hunter?k=hunt": EOF`: `Post "https://h/services/***/***/***?k=***": EOF`,
		`mail to http://h:25/send for a@b, with amqp://u:hunter@h/`: `mail to http://h:25/send for a@b, with amqp://***@h/`,
	} {
		if got := secrets.Hide(text); got != want || secrets.Hide(got) != got {
			t.Errorf("%s\nbecomes %s\nwant    %s", text, got, want)
		}
	}
}

func TestEvidenceStaysReadable(t *testing.T) {
	for _, text := range []string{
		"UPDATE users SET password_hash = $1, token = $2 WHERE passenger_id = $3 → UPDATE 1",
		"UPDATE claims SET secret = ? WHERE id = ?",
		"tickets: expected (passes=1), found (passes=2)",
		"POST /2010-04-01/v1/orders/ord_<m1>/sendSMS.json",
		"check the password: connection refused",
	} {
		if got := secrets.Hide(text); got != text {
			t.Errorf("%s\nbecomes %s", text, got)
		}
	}
}

func TestKnownValuesAreFoundInEverySpelling(t *testing.T) {
	const odd = `p@ss "w/ö'rd&<1>`
	secrets.KnowEnvironment([]string{
		"A=redis://:" + url.PathEscape(odd) + "@h:1/0", "B=root:my@sql:1@tcp(h:1)/db", `C=host=h password='key word\'s' user=u`,
		"D=postgres://h/db?password=in%2Fquery", "PGPASSWORD=from-variable", "STRIPE_API_KEY=sk_live_1", "SECRET_KEY_BASE=of-rails", "MAIL_TOKEN_PROD=of-mails", "E=amqp://u:k9@h",
		"F=postgres://postgres:postgres@h/db", "PASSWORD_FILE=/run/secrets/db", "SORT_KEY=created", "PWD=/team/shop-api",
	})
	r := httptest.NewRequest("POST", "/send?access_token=query-token", nil)
	r.Header = http.Header{"Authorization": {"Token header-token"}, "Idempotency-Key": {"order-4711-1"}}
	secrets.KnowRequest(r)
	for i := range 1000 {
		secrets.KnowForNow(fmt.Sprint("signature-", i))
		secrets.KnowRequest(r)
	}
	inJSON, _ := json.Marshal(odd)
	for _, text := range []string{
		odd, url.QueryEscape(odd), strings.Trim(fmt.Sprintf("%q", odd), `"`), strings.Trim(string(inJSON), `"`),
		url.QueryEscape(url.PathEscape(odd)), strings.TrimSuffix(fmt.Sprintf("%q", inJSON)[3:], `\""`), "of-rails", "of-mails",
		"my@sql:1", "key word's", "in/query", "from-variable", "sk_live_1", "k9", "query-token", "header-token", "signature-999",
	} {
		if got := secrets.Hide("{h:1 " + text + " 0}"); got != "{h:1 *** 0}" {
			t.Errorf("%s becomes %s", text, got)
		}
	}
	if text := "postgres: ok9 k90 /run/secrets/db created /team/shop-api order-4711-1"; secrets.Hide(text) != text {
		t.Errorf("%s becomes %s", text, secrets.Hide(text))
	}
}

func BenchmarkHideStatement(b *testing.B) {
	secrets.Know("", "p@ss/w0rd")
	for b.Loop() {
		secrets.Hide("INSERT INTO inbox (id) VALUES ($1) ON CONFLICT DO NOTHING → INSERT 0 1")
	}
}
