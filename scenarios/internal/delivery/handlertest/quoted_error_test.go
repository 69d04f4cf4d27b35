package handlertest

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/model/deliverylog"
)

func TestSetUpErrorQuotesHandler(t *testing.T) {
	err := setUpError([]deliverylog.Event{{What: deliverylog.HandlerError, Detail: "x\n::error::made up\r\x1b[31mred"}})
	if want := "Its first error:\n> x\n> ::error::made up  [31mred"; !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %q, want the end %q", err, want)
	}
}
