package main

import "strings"

// maxSummary is what GitHub accepts as the summary of one step. It shows nothing of a longer one.
const maxSummary = 1<<20 - 1

const cutNotice = "\n**The summary is cut here, because GitHub shows at most 1 MiB.** The reports have the rest.\n"

// fitSummary cuts a summary after the last line that fits. It ends the code block and the fold that the cut would leave open.
func fitSummary(text string, most int) string {
	if len(text) <= most {
		return text
	}
	var closeBlock, closeFold string // empty: none is open
	var ending string
	size := 0
	for line := range strings.Lines(text) {
		ticks := line[:len(line)-len(strings.TrimLeft(line, "`"))]
		switch {
		case line == closeBlock:
			closeBlock = ""
		case closeBlock != "": // a line of code is no markup
		case len(ticks) >= 3:
			closeBlock = ticks + "\n"
		case line == foldStart:
			closeFold = "\n" + foldEnd
		case line == foldEnd:
			closeFold = ""
		}
		nextEnding := closeBlock + closeFold + cutNotice
		if size+len(line)+len(nextEnding) > most {
			break
		}
		size += len(line)
		ending = nextEnding
	}
	return text[:size] + ending
}
