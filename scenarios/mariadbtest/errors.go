package mariadbtest

import (
	"errors"
	"fmt"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// The numbers of the server's errors.
const (
	databaseExists  = 1007
	databaseDenied  = 1044
	loginDenied     = 1045
	parseError      = 1064
	tableDenied     = 1142
	columnDenied    = 1143
	privilegeDenied = 1227 // a global right
	routineDenied   = 1370
	needsSuper      = 1419 // see allowTriggers
)

func errorNumber(err error) uint16 {
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return e.Number
	}
	return 0
}

func isDenied(err error) bool {
	switch errorNumber(err) {
	case databaseDenied, loginDenied, tableDenied, columnDenied, routineDenied, privilegeDenied:
		return true
	}
	return false
}

func syntaxError(err error) string {
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok && e.Number == parseError {
		return e.Message
	}
	return ""
}

func endsTooEarly(err error) bool { return strings.Contains(syntaxError(err), " near '' at line ") }

func failed(what string, err error) error {
	switch {
	case err == nil:
		return nil
	case isDenied(err):
		return fmt.Errorf("mariadbtest: %s: %w: %w", what, err, errors.ErrUnsupported)
	}
	return fmt.Errorf("mariadbtest: %s: %w", what, err)
}
