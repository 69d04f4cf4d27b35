// Package dockerprotocol defines the messages between package backend and its child process, the command docker. backend
// writes commands to the child's standard input, one word a line. The child answers on its standard output with one JSON
// Reply a line.
//
// They are two programs because testcontainers takes long to compile, and users who test without Docker should not wait
// for it.
package dockerprotocol

// The commands. The child answers each with one Reply, in order. At the end of the input it removes its container and
// exits.
const (
	Kill    = "kill"
	Restart = "restart"
	Pause   = "pause"
	Resume  = "resume"
)

// Reply is one answer. The first one has only Started set: the child runs and has its image. The second one describes the
// server. Each may say instead why there is none.
//
// A Reply with Step, Progress or Warning is no answer, but a note for the user.
type Reply struct {
	Step     string `json:",omitempty"` // what the child begins to do
	Progress string `json:",omitempty"` // how far that step is
	Warning  string `json:",omitempty"`

	Started bool `json:",omitempty"`
	// Command is the number of the command that this answers, counted from 1. A reader that gave up on an earlier command
	// recognizes the late answer by it.
	Command int `json:",omitempty"`

	Addr, DSN, Description, Version string `json:",omitempty"`

	NoEngine string `json:",omitempty"` // why no Docker engine is available
	NoImage  string `json:",omitempty"` // why the engine has none of the images
	Error    string `json:",omitempty"`
}
