//go:build !unix

package child

import (
	"errors"
	"os"
	"os/exec"

	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

type group struct{ hasSurvivor bool }

func startInGroup(*exec.Cmd) (*group, error) {
	return nil, errors.New("the test of a process needs Linux, macOS or another Unix")
}

func (*group) terminate() {}
func (*group) kill()      {}

func (*group) origin(int, int) instance.Origin { return instance.UnknownOrigin }

func endedBySIGTERM(*os.ProcessState) bool { return false }
