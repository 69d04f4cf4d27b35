package checker

// Statement is one request of a store's call with its reply, or something that happened to the request. Values are masked.
type Statement struct {
	Operation int    `json:"operation"`
	Worker    int    `json:"worker"`
	Text      string `json:"text"`
	// Source is the line of the user's code that has sent it, as in [Reason].
	Source string `json:"source,omitempty"`
	// IsEvidence says that the verdict rests on this statement: the wrong call has sent it. Statements that only begin or end a
	// transaction are left out.
	IsEvidence bool `json:"evidence,omitempty"`
}
