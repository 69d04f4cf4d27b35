package kafka

import (
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fill gives each list one element, and each text a value.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("real")
	case reflect.Array:
		v.Index(0).SetUint(1)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Struct:
		for f, value := range v.Fields() {
			if f.Name == "ResourceType" {
				value.SetInt(int64(kmsg.ConfigResourceTypeTopic))
			} else if f.IsExported() {
				fill(value)
			}
		}
	}
}

// A field that a newer kmsg adds fails this test until meaningOf knows it.
func TestOnlyUnknownFieldsAreRefused(t *testing.T) {
	for key := range int16(kmsg.MaxKey + 1) {
		if !isConfined(kmsg.Key(key)) {
			continue
		}
		request := kmsg.RequestForKey(key)
		fill(reflect.ValueOf(request).Elem())
		_, err := newNames("id").toCluster(request)
		if hasPattern := kmsg.Key(key) == kmsg.ListTransactions; hasPattern != (err != nil) || hasPattern && !strings.Contains(err.Error(), "TransactionalIDPattern") {
			t.Errorf("%s: %v", kmsg.NameForKey(key), err)
		}
	}
}

func TestEachRefusalIsAnError(t *testing.T) {
	for key := range int16(kmsg.MaxKey + 1) {
		if response := kmsg.ResponseForKey(key); response != nil {
			before := response.AppendTo(nil)
			if setError(reflect.ValueOf(response).Elem(), "no"); reflect.DeepEqual(before, response.AppendTo(nil)) {
				t.Errorf("the refusal of %s looks like a success", kmsg.NameForKey(key))
			}
		}
	}
}
