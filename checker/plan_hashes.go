package checker

import (
	"encoding/binary"
	"errors"
)

const (
	hashSize  = 8       // bytes in the file
	maxHashes = 8 << 20 // as many as fit into the largest file that package inputfile reads
)

// PrintHashes writes [Report.PlanHashes] as the content of a file. Plans beyond maxHashes do not count as distinct ones in the sum
// of all shards.
func PrintHashes(hashes []uint64) string {
	text, _ := binary.Append(nil, binary.LittleEndian, hashes[:min(len(hashes), maxHashes)]) // numbers always fit
	return string(text)
}

// ParseHashes reads what PrintHashes has written.
func ParseHashes(text []byte) ([]uint64, error) {
	if len(text)%hashSize != 0 {
		return nil, errors.New("checker: the file with the plans of a shard is incomplete")
	}
	hashes := make([]uint64, len(text)/hashSize)
	_, err := binary.Decode(text, binary.LittleEndian, hashes)
	return hashes, err
}
