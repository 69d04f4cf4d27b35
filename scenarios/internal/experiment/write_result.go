package experiment

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/runfolder"
)

// write writes the result, the chart, and the plan and history of each wrong row into a folder of their own.
func (e *Experiment) write(c *config.Config) error {
	if c.Out == "" {
		return nil
	}
	folder, err := runfolder.Create(c.Out, c.Package, "delivery-experiment-"+e.Store)
	if err != nil {
		return err
	}
	files := []string{"experiment.json", "duplicates.svg"}
	texts := map[string]string{"duplicates.svg": string(e.SVG())}
	for i, r := range e.measuredRows() {
		if r.ran == nil {
			continue
		}
		plan, history := fmt.Sprintf("row-%d-plan.txt", i+1), fmt.Sprintf("row-%d-history.txt", i+1)
		files = append(files, plan, history)
		texts[plan], texts[history] = r.plan.Print(), r.ran.History.Print()
	}
	for _, name := range files {
		e.Files = append(e.Files, filepath.Join(folder.Path, name))
	}
	text, err := json.MarshalIndent(e, "", "  ")
	if err != nil {
		return fmt.Errorf("scenarios: write the experiment: %w", err)
	}
	texts["experiment.json"] = string(text) + "\n"
	for _, name := range files {
		if err := folder.Write(name, []byte(texts[name])); err != nil {
			return err
		}
	}
	return nil
}
