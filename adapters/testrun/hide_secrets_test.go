package testrun

import "testing"

func TestSecretsOfReasonAreHidden(t *testing.T) {
	t.Setenv("REGISTRY_TOKEN", "s3cr3t-value")
	t.Setenv("HTTPS_PROXY", "http://me:pr0xy pass@proxy.example")
	t.Setenv("PGPASSWORD", "postgres")
	for reason, want := range map[string]string{
		"no postgres: set EFFECTONCE_POSTGRES_DSN": "no postgres: set EFFECTONCE_POSTGRES_DSN",
		"dial postgres://me:p@ss@db/shop: refused": "dial postgres://***@db/shop: refused",
		"dial me:hunter2@tcp(db)/shop":             "dial me:***@tcp(db)/shop",
		"host=db password='a b' user=me":           "host=db password=*** user=me",
		"Authorization: Bearer abc refused":        "Authorization: *** refused",
		"s3cr3t-value and pr0xy pass are refused":  "*** and *** are refused",
	} {
		if got := hideSecrets(reason); got != want {
			t.Errorf("%q became %q, want %q", reason, got, want)
		}
	}
}
