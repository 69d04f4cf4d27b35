package keptplan_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/quick"
)

func TestMain(m *testing.M) {
	quick.Only("TestSamePlanIsWrittenOnce", "TestNumberOfKeptPlansIsLimited", "TestCommentHidesPasswords")
	m.Run()
}
