package wire

import "strings"

// A MySQL server does not report the zone of a session. But a client can only change that zone with a SET.

// defaultZone is the zone of a session that has set none.
const defaultZone = "DEFAULT"

// zoneSetBy returns the first token of the value that a SET gives to time_zone, such as '+09:00' with its quotes. It is empty for
// any other statement, and for a SET STATEMENT, which leaves the session as it is.
func zoneSetBy(s preparedStatement) (zone string) {
	if s.name != "SET" {
		return ""
	}
	awaitsValue := false
	for kind, token := range MySQL.sqlTokens(s.sql) {
		switch {
		case kind == spaceToken, token == "=", token == ":":
		case kind == wordToken && strings.EqualFold(token, "STATEMENT"):
			return ""
		case awaitsValue:
			zone = token
			awaitsValue = false
		default:
			awaitsValue = strings.EqualFold(strings.Trim(token, "`"), "time_zone")
		}
	}
	return zone
}

// followZone notes a statement that the server is about to execute. A driver sets up a new session with pings, so the zone counts
// only from the first other statement.
func (c *mysqlConversation) followZone(s preparedStatement) {
	if zone := zoneSetBy(s); zone != "" {
		c.zone = zone
	}
	if !s.isPing {
		c.zoneOfWork = c.zone
	}
}
