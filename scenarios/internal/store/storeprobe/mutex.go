package storeprobe

import (
	"fmt"
	"os"
	"reflect"
	"sync"
)

// A lock's handle may allow only one Unlock. If a second one reaches a sync.Mutex, Go ends the process, and prints no log of a test.

const secondUnlock = "effectonce: the kit uses a claim again after its Complete or Release, as a retry or a defer does. " +
	"If the test dies with \"unlock of unlocked mutex\", your %T allows only one such call: " +
	"test the function that takes the lock and does the work, with scenarios.Idempotent\n"

// warnOfSecondUnlock comes before the first completion.
func warnOfSecondUnlock(claim any) {
	const levels = 4 // a pointer to a struct with a pointer to a struct
	if mayUnlockMutex(reflect.ValueOf(claim), levels) {
		fmt.Fprintf(os.Stderr, secondUnlock, claim)
	}
}

// mayUnlockMutex reports whether a value has a mutex, or a function that may hold one. It reads only types below a pointer, because
// a goroutine of the store may write there.
func mayUnlockMutex(v reflect.Value, levels int) bool {
	if !v.IsValid() || levels < 0 {
		return false
	}
	switch v.Type() {
	case reflect.TypeFor[sync.Mutex](), reflect.TypeFor[sync.RWMutex]():
		return true
	}
	switch v.Kind() {
	case reflect.Func:
		return true
	case reflect.Interface:
		return mayUnlockMutex(v.Elem(), levels)
	case reflect.Pointer:
		return mayUnlockMutex(reflect.Zero(v.Type().Elem()), levels-1)
	case reflect.Struct:
		for _, field := range v.Fields() {
			if mayUnlockMutex(field, levels-1) {
				return true
			}
		}
	}
	return false
}
