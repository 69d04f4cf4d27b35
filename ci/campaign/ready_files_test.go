// Package campaign_test checks the files of this folder that users copy. It is a module of its own, because nobody who tests a
// store should have to load the types of Kubernetes.
package campaign_test

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// read decodes a file. An unknown field is an error.
func read(t *testing.T, name string, to any) {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.UnmarshalStrict(text, to); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}

// The cluster would refuse an unknown field only when a campaign is to begin.
func TestKubernetesJobs(t *testing.T) {
	var shards, gate batch.Job
	read(t, "kubernetes-shards.yaml", &shards)
	read(t, "kubernetes-gate.yaml", &gate)
	for _, job := range []*batch.Job{&shards, &gate} {
		pod := &job.Spec.Template.Spec
		if job.APIVersion != "batch/v1" || job.Kind != "Job" || job.Name == "" || pod.RestartPolicy != core.RestartPolicyNever || len(pod.Containers) != 1 {
			t.Errorf("%s: not a job with one container that runs once", job.Name)
		}
		if pod.Volumes[0].PersistentVolumeClaim.ClaimName != "campaign" || pod.Containers[0].VolumeMounts[0].MountPath != "/runs" {
			t.Errorf("%s: the jobs need the same volume at /runs", job.Name)
		}
	}
	s, script := shards.Spec, shards.Spec.Template.Spec.Containers[0].Args[0]
	if s.CompletionMode == nil || *s.CompletionMode != batch.IndexedCompletion || *s.Completions != *s.Parallelism {
		t.Error("the shards are not an Indexed Job whose pods all run at once")
	}
	if !strings.Contains(script, `EFFECTONCE_SHARD="$((JOB_COMPLETION_INDEX + 1))/`+strconv.Itoa(int(*s.Completions))+`"`) {
		t.Errorf("the job has %d shards, but its script says something else:\n%s", *s.Completions, script)
	}
}

type githubStep struct {
	Name, Uses, Run, If string
	With                map[string]any
}

type githubJob struct {
	RunsOn         string `json:"runs-on"`
	TimeoutMinutes int    `json:"timeout-minutes"`
	Needs, If      string
	Strategy       struct {
		FailFast *bool `json:"fail-fast"`
		Matrix   map[string][]int
	}
	Defaults struct{ Run map[string]string }
	Env      map[string]string
	Steps    []githubStep
}

type githubWorkflow struct {
	Name        string
	On          map[string]any `json:"true"` // YAML 1.1 takes the key "on" for a boolean
	Permissions map[string]string
	Env         map[string]string
	Jobs        map[string]githubJob
}

// ci/outside runs the commands of this workflow.
func TestGitHubPullRequestWorkflow(t *testing.T) {
	var w githubWorkflow
	read(t, "github-pull-request.yml", &w)
	job := w.Jobs["test"]
	if len(w.Jobs) != 1 || len(job.Steps) < 2 {
		t.Fatalf("want one job with the tests and the gate: %+v", w.Jobs)
	}
	gate, kept := job.Steps[len(job.Steps)-2], job.Steps[len(job.Steps)-1]
	if gate.If != "always()" || !strings.HasSuffix(gate.Run, ` -o "$GITHUB_STEP_SUMMARY" "$EFFECTONCE_OUT"`) {
		t.Errorf("the gate does not write a summary, also after a failure: %+v", gate)
	}
	if kept.If != "always()" || kept.With["path"] != job.Env["EFFECTONCE_OUT"] || kept.With["path"] != "${{ github.workspace }}/runs" {
		t.Errorf("the reports are in %q, but %q is kept", job.Env["EFFECTONCE_OUT"], kept.With["path"])
	}
}

func TestGitHubWorkflow(t *testing.T) {
	var w githubWorkflow
	read(t, "github.yml", &w)
	shard, gate := w.Jobs["shard"], w.Jobs["gate"]
	for i, n := range shard.Strategy.Matrix["shard"] {
		if n != i+1 {
			t.Errorf("the shards are %v, want numbers from 1", shard.Strategy.Matrix["shard"])
			break
		}
	}
	if shard.Strategy.FailFast == nil || *shard.Strategy.FailFast || gate.Needs != "shard" || gate.If != "always()" {
		t.Error("the gate needs the reports of all shards, also after a failure")
	}
	kept := shard.Steps[len(shard.Steps)-1]
	if kept.If != "always()" || kept.With["path"] != shard.Env["EFFECTONCE_OUT"] {
		t.Errorf("the reports are in %q, but %q is kept", shard.Env["EFFECTONCE_OUT"], kept.With["path"])
	}
	fetched := slices.IndexFunc(gate.Steps, func(s githubStep) bool { return strings.HasPrefix(s.Uses, "actions/download-artifact@") })
	if last := gate.Steps[len(gate.Steps)-1].Run; fetched < 0 || !strings.HasSuffix(last, " "+gate.Steps[fetched].With["path"].(string)) {
		t.Errorf("the gate does not read the folder with the reports: %s", last)
	}
}

func TestGoVersionIsThatOfTestedModule(t *testing.T) {
	const module = "${{ env.MODULE }}"
	for _, file := range []string{"github.yml", "github-pull-request.yml"} {
		var w githubWorkflow
		read(t, file, &w)
		for name, job := range w.Jobs {
			readsVersion := slices.ContainsFunc(job.Steps, func(s githubStep) bool { return s.With["go-version-file"] == module+"/go.mod" })
			if w.Env["MODULE"] != "." || job.Defaults.Run["working-directory"] != module || !readsVersion {
				t.Errorf("%s: the job %s has to take its folder and Go's version from MODULE", file, name)
			}
		}
	}
	var jobs map[string]gitlabJob
	read(t, "gitlab.yml", &jobs)
	for name, job := range jobs {
		if job.Variables["GOTOOLCHAIN"] != "auto" {
			t.Errorf("gitlab.yml: the job %s is bound to the Go of its image", name)
		}
	}
}

type gitlabJob struct {
	Stage, Image, Timeout string
	Parallel              int
	Needs, Script         []string
	Variables             map[string]string
	Rules                 []struct{ If, When string }
	Artifacts             struct {
		When  string
		Paths []string
	}
}

func TestGitLabPipeline(t *testing.T) {
	var jobs map[string]gitlabJob
	read(t, "gitlab.yml", &jobs)
	shards, gate := jobs["campaign"], jobs["campaign-gate"]
	if shards.Parallel < 2 || shards.Artifacts.When != "always" || !slices.Equal(shards.Artifacts.Paths, []string{"runs/"}) {
		t.Errorf("the shards do not keep their reports: %+v", shards)
	}
	if !slices.Equal(gate.Needs, []string{"campaign"}) || len(gate.Rules) != 1 || gate.Rules[0].When != "always" {
		t.Errorf("the gate does not judge all shards, also after a failure: %+v", gate)
	}
}

func TestGitLabPipelineRunsInNestedModule(t *testing.T) {
	var jobs map[string]gitlabJob
	read(t, "gitlab.yml", &jobs)
	for name, job := range jobs {
		if job.Variables["MODULE"] != "." || job.Script[0] != `cd "$MODULE"` {
			t.Errorf("the job %s has to take its folder from MODULE", name)
		}
	}
	// GitLab looks for artifacts below the root of the repository.
	if script := strings.Join(jobs["campaign"].Script, "\n"); !strings.Contains(script, `EFFECTONCE_OUT="$CI_PROJECT_DIR/runs"`) {
		t.Errorf("the shards write below the module:\n%s", script)
	}
	script := jobs["campaign-gate"].Script
	if gate := script[len(script)-1]; !strings.HasSuffix(gate, ` -o "$CI_PROJECT_DIR/summary.md" "$CI_PROJECT_DIR/runs"`) {
		t.Errorf("the gate reads or writes below the module: %s", gate)
	}
}
