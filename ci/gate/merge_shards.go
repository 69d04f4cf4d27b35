package main

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/textfile"
)

// hashesFile is beside the report of a shard, and tells its plans apart from those of other shards.
const hashesFile = "distinct-plans.bin"

// sameTest is what the reports of all shards of one test have in common.
type sameTest struct{ importPath, test, store string }

func testOf(r *checker.Report) sameTest { return sameTest{r.Package, r.Test, r.Store} }

func (s sameTest) String() string {
	name := cmp.Or(s.test, s.store)
	if s.importPath != "" {
		name += " of " + s.importPath
	}
	return name
}

// mergeShards puts one report in place of the shards of each test. Shards that do not fit together stay as they are, because a
// violation counts in any case, and an error says what is wrong.
func mergeShards(inputs []input) []input {
	var all []input
	shards := map[sameTest][]input{}
	for _, in := range inputs {
		if in.err != nil || in.report.Shard == "" {
			all = append(all, in)
			continue
		}
		of := testOf(&in.report)
		shards[of] = append(shards[of], in)
	}
	tests := slices.SortedFunc(maps.Keys(shards), func(a, b sameTest) int { return strings.Compare(a.String(), b.String()) })
	for _, of := range tests {
		if problems := checkShards(shards[of]); len(problems) > 0 {
			all = append(all, shards[of]...)
			for _, p := range problems {
				all = append(all, input{path: of.String(), err: p})
			}
			continue
		}
		all = append(all, merge(shards[of]))
	}
	return all
}

// checkShards returns why the shards of one test cannot be added up. It sorts them by their numbers.
func checkShards(shards []input) (problems []error) {
	slices.SortStableFunc(shards, func(a, b input) int { return cmp.Compare(shardNumber(&a.report), shardNumber(&b.report)) })
	first := &shards[0]
	_, of, _ := strings.Cut(first.report.Shard, "/")
	for i := range shards[1:] {
		in := &shards[i+1]
		_, ofOther, _ := strings.Cut(in.report.Shard, "/")
		switch {
		case ofOther != of:
			problems = append(problems, fmt.Errorf("%s is one of %s shards, but %s is one of %s; read the folders of one campaign only", in.path, ofOther, first.path, of))
		case in.report.Commit != first.report.Commit:
			problems = append(problems, fmt.Errorf("%s tests the commit %s, but %s tests %s; run all shards at one commit", in.path, in.report.Commit, first.path, first.report.Commit))
		case in.report.Seed != first.report.Seed:
			problems = append(problems, fmt.Errorf("%s has the seed %d, but %s has %d, so their plans may be the same; set EFFECTONCE_SEED to one number in all shards",
				in.path, in.report.Seed, first.path, first.report.Seed))
		case in.report.Shard == shards[i].report.Shard:
			problems = append(problems, fmt.Errorf("%s and %s are both shard %s; give each machine another number, and each campaign a new folder", shards[i].path, in.path, in.report.Shard))
		}
	}
	if len(problems) > 0 {
		return problems
	}
	all, _ := strconv.Atoi(of)
	var missing []string
	for n := 1; n <= all; n++ {
		if !slices.ContainsFunc(shards, func(in input) bool { return shardNumber(&in.report) == n }) {
			missing = append(missing, strconv.Itoa(n))
		}
	}
	if len(missing) > 0 {
		return []error{fmt.Errorf("of %d shards, these have no report: %s; run each of them again, the first one with EFFECTONCE_SHARD=%s/%d EFFECTONCE_SEED=%d at the commit %s",
			all, strings.Join(missing, ", "), missing[0], all, first.report.Seed, first.report.Commit)}
	}
	return nil
}

// shardNumber is 2 for "2/8".
func shardNumber(r *checker.Report) int {
	number, _, _ := strings.Cut(r.Shard, "/")
	n, _ := strconv.Atoi(number) // checkConsistency has refused everything else
	return n
}

// readHashes fills in which plans a shard ran. A run that ended early may not have said so.
func readHashes(path string, r *checker.Report) error {
	if r.Shard == "" || r.Counts.Distinct == 0 || r.Verdict != checker.Pass && !r.OnlyMissed {
		return nil
	}
	text, err := textfile.Read(filepath.Join(filepath.Dir(path), hashesFile))
	if err == nil {
		r.PlanHashes, err = checker.ParseHashes(text)
	}
	if err != nil {
		return fmt.Errorf("%s beside the report says which plans the shard ran; keep the whole folder: %w", hashesFile, withoutPath(err))
	}
	return nil
}
