package main

import (
	"flag"
	"fmt"
)

// The command line can turn a rule off, for example by an unset variable. Scripts rely on some of that, so it is no error. But a
// reviewer has to see it, so the summary begins with these sentences.

// unusedValues names each value of a flag that has no effect: one that a later value replaces, and an empty path. The arguments
// have been parsed once, so they are valid.
func unusedValues(flags *flag.FlagSet, args []string) (unused []string) {
	latest := map[string]string{}
	recorder := flag.NewFlagSet("", flag.ContinueOnError)
	flags.VisitAll(func(f *flag.Flag) {
		_, hasOneValue := f.Value.(flag.Getter) // a list adds its values up
		record := func(value string) error {
			earlier := latest[f.Name]
			if hasOneValue && earlier != "" && earlier != value {
				unused = append(unused, fmt.Sprintf("-%s %s, because only the last -%[1]s counts", f.Name, earlier))
			}
			latest[f.Name] = value
			return nil
		}
		if _, isBool := f.Value.(interface{ IsBoolFlag() bool }); isBool {
			recorder.BoolFunc(f.Name, "", record)
		} else {
			recorder.Func(f.Name, "", record)
		}
	})
	_ = recorder.Parse(args)
	flags.Visit(func(f *flag.Flag) {
		if latest[f.Name] == "" {
			unused = append(unused, fmt.Sprintf("-%s, because its value is empty", f.Name))
		}
	})
	return unused
}

// policyLine is one rule of a policy file.
type policyLine struct {
	at   string // the file and the line's number
	rule string
	text string
}

func replacedLines(file *policy, isSet func(flag string) bool) (unused []string) {
	for _, line := range file.written {
		if isSet(line.rule) {
			unused = append(unused, fmt.Sprintf("%s (%s), because the flag -%s replaces it", line.at, line.text, line.rule))
		}
	}
	return unused
}
