package handlertest_test

import (
	"testing"

	"github.com/effectonce/effectonce/ci/quick"
)

func TestMain(m *testing.M) {
	quick.Only(
		"TestDrawingNeverPanics", "TestScenesFindWrongKeyAndShortMemory", "TestHandlerWithoutCallIsRefused", "TestWorkerHandlesOneMessageAtATime",
	)
	m.Run()
}
