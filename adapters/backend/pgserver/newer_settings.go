package pgserver

import (
	"reflect"

	"github.com/jackc/pgx/v5/pgconn"
)

// newerSetting names a field of [pgconn.Config] that older versions of pgx lack. The kit must compile with the version that
// the user ships.
type newerSetting string

const (
	channelBinding     newerSetting = "ChannelBinding"
	requireAuth        newerSetting = "RequireAuth"
	minProtocolVersion newerSetting = "MinProtocolVersion"
	maxProtocolVersion newerSetting = "MaxProtocolVersion"
	certificateMode    newerSetting = "SSLCertMode"
	certificateLoaders newerSetting = "clientCertificateLoaders"
)

// hasCertificate reports whether the client has a certificate. Since 5.13, pgx keeps it outside of TLSConfig.
func hasCertificate(config *pgconn.Config) bool {
	if len(config.TLSConfig.Certificates) > 0 {
		return true
	}
	loaders := certificateLoaders.fieldIn(config)
	return loaders.Kind() == reflect.Map && loaders.Len() > 0
}

// of returns "" if pgx lacks the setting.
func (s newerSetting) of(config *pgconn.Config) string {
	field := s.fieldIn(config)
	if !field.IsValid() {
		return ""
	}
	return field.String()
}

// set does nothing if pgx lacks the setting.
func (s newerSetting) set(config *pgconn.Config, value string) {
	field := s.fieldIn(config)
	if field.IsValid() {
		field.SetString(value)
	}
}

func (s newerSetting) fieldIn(config *pgconn.Config) reflect.Value {
	return reflect.ValueOf(config).Elem().FieldByName(string(s))
}
