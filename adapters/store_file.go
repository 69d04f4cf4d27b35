package adapters

// File is a database without a network, such as one of SQLite. Its statements can fail, but none is lost. The package sqlitetest
// provides it. The kit uses these methods if no proxy stands in front of the file.
type File interface {
	// Statements counts those that the workers have made.
	Statements() int
	// Fail fails the n-th statement from now on, as if the file was locked or else full.
	Fail(n int, isLocked bool) (disarm func() (hasFired bool))
}
