package handlertest

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file compares the responses of a middleware.

// response is what the client gets. The zero value is none, as after a panic.
type response struct {
	status          int
	mediaType, body string
}

func responseOf(recorder *httptest.ResponseRecorder, key string) response {
	sent := recorder.Result() // has the headers as they were at the first write
	mediaType, _, _ := mime.ParseMediaType(contentTypeOf(sent.Header, recorder.Body.Bytes()))
	body := strings.ReplaceAll(strings.TrimSpace(recorder.Body.String()), key, "<key>")
	return response{status: sent.StatusCode, mediaType: mediaType, body: body}
}

func (r response) isSuccess() bool { return r.status/100 == 2 }
func (r response) asError() error  { return fmt.Errorf("status %d: %s", r.status, r.body) }

func (r response) String() string {
	if r.body == "" {
		return fmt.Sprint(r.status, " without a body")
	}
	return fmt.Sprintf("%d %#.80q", r.status, r.body)
}

// isLike reports whether both are the same kind of answer. A word with a digit matches any other, because it may be an id or a time.
func (r response) isLike(other response) bool {
	matches := func(a, b string) bool { return a == b || strings.ContainsAny(a+b, "0123456789") }
	return r.status == other.status && slices.EqualFunc(r.words(), other.words(), matches)
}

func (r response) words() []string {
	return strings.FieldsFunc(canonical(r.body), func(c rune) bool { return unicode.IsSpace(c) || strings.ContainsRune(`"',{}`, c) })
}

// commonTo returns an answer that is like both. It has a digit for each word in which they differ.
func (r response) commonTo(other response) response {
	words, otherWords := r.words(), other.words()
	if r.status != other.status || len(words) != len(otherWords) {
		return r
	}
	for i := range words {
		if words[i] != otherWords[i] {
			words[i] = "0"
		}
	}
	r.body = strings.Join(words, " ")
	return r
}

// receiptOf is the body of a success. It names the delivery that did the work. Its id is above 2^53, so a float64 cannot hold it.
func receiptOf(p part) string {
	return fmt.Sprintf(`{"receipt":"receipt-%d-%d","id":9007199254740993}`, p.message, p.number)
}

var receipts = regexp.MustCompile(`receipt-(\d+)-(\d+)`)

func (r response) hasReceipt() bool { return receipts.MatchString(r.body) }

// hasBodyOf compares JSON by value, because a column of JSON may change the spaces and the order of the fields. It ignores which
// delivery has done the work.
func (r response) hasBodyOf(other response) bool {
	valueOf := func(r response) string { return receipts.ReplaceAllString(canonical(r.body), "receipt") }
	return valueOf(r) == valueOf(other)
}

// canonical returns any other text than JSON as it is.
func canonical(body string) string {
	if !json.Valid([]byte(body)) {
		return body
	}
	decoder := json.NewDecoder(strings.NewReader(body))
	decoder.UseNumber()
	var value any
	_ = decoder.Decode(&value) // it is valid
	sorted, _ := json.Marshal(value)
	return string(sorted)
}

// isReplayOf reports whether a duplicate's response is meant to be the first one, however damaged it is.
func (r response) isReplayOf(first response) bool {
	if !first.hasReceipt() {
		return false
	}
	isPartOfFirst := r.body != "" && strings.Contains(first.body, r.body)
	isEncoded := strings.Contains(r.body, base64.StdEncoding.EncodeToString([]byte(first.body))) // as JSON does with a []byte
	stemsFromFirst := isPartOfFirst || isEncoded
	looksLikeWork := stemsFromFirst || r.hasReceipt() || r.status == http.StatusCreated
	return r.hasBodyOf(first) || (r.isSuccess() && looksLikeWork)
}

// describeReplay returns the detail of [deliverylog.WrapperReturned]. first is the response to a new request.
func (r response) describeReplay(first response, p part) string {
	number := receipts.FindStringSubmatch(r.body)
	switch {
	case number != nil && number[1] != fmt.Sprint(p.message):
		return "that of another request"
	case number == nil, !r.hasBodyOf(first):
		return fmt.Sprintf("%v, and a first one is %v", r, first)
	case !r.isSuccess():
		return fmt.Sprintf("the first one with the status %d, which is no success", r.status)
	case r.mediaType != first.mediaType:
		return fmt.Sprintf("of the type `%s`, and the first one was of the type `%s`", r.mediaType, first.mediaType)
	}
	return deliverylog.ResultOfDelivery + number[2]
}

// isOwnReport reports whether a middleware says something of its own with status 200, as services do whose clients read an error
// code in the body.
func (r response) isOwnReport() bool {
	var fields map[string]json.RawMessage
	isObject := json.Unmarshal([]byte(r.body), &fields) == nil && len(fields) > 0
	return r.status == http.StatusOK && isObject && !r.hasReceipt()
}
