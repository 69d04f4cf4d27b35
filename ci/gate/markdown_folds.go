package main

import (
	"fmt"
	"strings"
)

// These limits keep the overview on one screen.
const (
	maxVerdictLines = 30
	maxProblemLines = 5 // of each kind
)

const (
	foldStart = "<details>\n"
	foldEnd   = "</details>\n"
)

// medium is where a summary goes.
type medium int

const (
	forMarkdown medium = iota
	forTerminal
)

// summary is the gate's Markdown: a short overview, and then the details in folds.
type summary struct {
	overview strings.Builder
	folds    strings.Builder
}

func (s *summary) markdown() string { return s.overview.String() + s.folds.String() }

// plainText leaves the details out. A terminal cannot fold them, so they would push the overview off the screen.
func (s *summary) plainText() string {
	if s.folds.Len() == 0 {
		return plainText(s.overview.String())
	}
	return plainText(s.overview.String()) + "\nFor the details, add `-o FILE` or `| less`.\n"
}

// fold adds details under a trusted title. The text has to begin with a blank line, or GitHub does not render its Markdown.
func (s *summary) fold(title, text string) {
	if text != "" {
		fmt.Fprintf(&s.folds, "\n%s<summary>%s</summary>\n%s\n%s", foldStart, title, text, foldEnd)
	}
}

// section adds a list of problems to the overview.
func (s *summary) section(title string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(&s.overview, "\n## %s\n", title)
		s.foldItems(title, s.list(items, maxProblemLines))
	}
}

// list adds the items that fit into maxLines to the overview, and returns the others.
func (s *summary) list(items []string, maxLines int) (folded []string) {
	var shown []string
	lines := 0
	for _, item := range items {
		lines += 1 + strings.Count(item, "\n")
		if lines <= maxLines {
			shown = append(shown, item)
		} else {
			folded = append(folded, item)
		}
	}
	if len(folded) > 0 {
		shown = append(shown, fmt.Sprintf("and %d more in the details", len(folded)))
	}
	s.overview.WriteString(bullets(shown))
	return folded
}

func (s *summary) foldItems(title string, items []string) {
	s.fold(fmt.Sprintf("%s: %d more", title, len(items)), bullets(items))
}

// bullets returns a list after a blank line, or nothing if there are no items.
func bullets(items []string) string {
	if len(items) == 0 {
		return ""
	}
	return "\n- " + strings.Join(items, "\n- ") + "\n"
}
