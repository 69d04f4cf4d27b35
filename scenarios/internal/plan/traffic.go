package plan

// Traffic is how the calls of a plan used their connections, by step. It decides which requests a follow-up plan breaks.
// The entry of a step is zero if it made no call, or if a fault disturbed the call.
type Traffic []CallTraffic

// CallTraffic is how one call used its connection.
type CallTraffic struct {
	Requests    int
	Cuts        int // places between two commands of one request
	Commits     int // on a file, after which the driver can still return the error of the context
	AliveChecks int // reads of Env.Alive by a store without a server
}
