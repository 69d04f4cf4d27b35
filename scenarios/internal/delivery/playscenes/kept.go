package playscenes

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/output/keptplan"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Keeps reports whether this run has a kept plan of a tier to play.
func Keeps(c *config.Config, tier plan.Tier) bool {
	kept, _ := keptplan.Read(c.Test) // withKept reports an error
	return c.Shard.IsFirst() && slices.ContainsFunc(kept, func(f keptplan.File) bool { return f.Plan.Tier == tier })
}

// withKept puts the plans that earlier runs of this test have kept before the scenes of the first batch. Most of them are scenes
// themselves, and need to run only once. They are the same for all shards.
func (s *Series) withKept(batches [][]Scene) ([][]Scene, error) {
	if !s.Config.Shard.IsFirst() {
		return batches, nil
	}
	kept, err := keptplan.Read(s.Config.Test)
	if err != nil || len(kept) == 0 {
		return batches, err
	}
	var first []Scene
	isKept := map[string]bool{}
	for i := range kept {
		f := &kept[i]
		if s.OtherTier != "" && f.Plan.Tier == s.OtherTier {
			continue
		}
		if f.Plan.Tier != s.Tier {
			return nil, f.Misplaced(plan.Header, fmt.Sprintf("its tier is %s, and this test needs the tier %s", f.Plan.Tier, s.Tier))
		}
		scene := SceneOf(s.Player, f.Plan)
		scene.KeptIn = f.Path
		scene.Random = !f.IsSmall()
		if !s.hasResult(scene) {
			first = append(first, scene)
		}
		isKept[f.Plan.Print()] = true
	}
	if len(batches) == 0 {
		return [][]Scene{first}, nil
	}
	for i := range batches {
		batches[i] = slices.DeleteFunc(batches[i], func(scene Scene) bool { return isKept[scene.Plan.Print()] })
	}
	batches[0] = append(first, batches[0]...)
	return batches, nil
}
