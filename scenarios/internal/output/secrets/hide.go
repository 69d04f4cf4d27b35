// Package secrets keeps passwords and tokens out of the texts that a run leaves: errors, logs, reports and histories. It finds
// them by their known values, and by pattern.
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

// Hide masks what may be a secret in a text of unknown origin, such as the error of somebody else's store. It rather masks
// too much: a raw @ or space in a password hides where the password ends.
func Hide(text string) string {
	return hideNamedValues(hideHeadersAndFlags(hideRequests(hideLogins(known.hide(text)))))
}
