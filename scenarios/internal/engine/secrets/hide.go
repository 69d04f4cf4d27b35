// Package secrets keeps passwords and tokens out of the texts that a run leaves: errors, logs, reports and histories. It finds
// them by their known values, and by pattern.
//
// Reports get uploaded, so the kit masks:
//   - passwords of servers and of connection strings in the environment
//   - values of variables such as PGPASSWORD or STRIPE_API_KEY, and of a process's flags such as --token, from 8 characters, or
//     from 9 if the value has only lower-case letters
//   - credentials and cookies in requests to providertest, query values, and path segments that look like tokens
//   - patterns such as user:password@, password=…, Bearer …, Cookie: … and X-Auth: …
//   - SQL literals and Redis values
//
// If a password equals its user's name, only the patterns mask it.
package secrets

// Mask returns an error with the same chain, whose own text passes through Hide.
func Mask(err error) error {
	if err == nil || Hide(err.Error()) == err.Error() {
		return err
	}
	return masked{err}
}

type masked struct{ error }

func (m masked) Error() string { return Hide(m.error.Error()) }
func (m masked) Unwrap() error { return m.error }

const mask = "***"

// Hide masks what may be a secret in a text of unknown origin, such as the error of somebody else's store. In doubt it masks
// too much, because the end of a password with a raw @ or space cannot be recognized.
func Hide(text string) string {
	text = known.hide(text)
	text = hideLogins(text)
	text = hideRequests(text)
	text = hideHeadersAndFlags(text)
	return hideNamedValues(text)
}
