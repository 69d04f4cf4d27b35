package server

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPropertiesNameMirrorAndEngine(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv(MirrorVariable, "")
	const text = "hub.image.name.prefix : mirror\\:5000\r\ntc.host=unix:///absent\r\n"
	if err := os.WriteFile(filepath.Join(home, ".testcontainers.properties"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	settings := readDockerSettings()
	if settings.mirror != "mirror:5000" {
		t.Errorf("the mirror is %q", settings.mirror)
	}
	if cliMatchesTestcontainers(t.Context(), settings) {
		t.Error("the docker command would choose the image, although testcontainers has another engine")
	}
}
