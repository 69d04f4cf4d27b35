package server

import "testing"

func TestMirrorIsReadFromProperties(t *testing.T) {
	t.Setenv(MirrorVariable, "")
	for text, want := range map[properties]Mirror{
		"hub.image.name.prefix=mirror/":                      "mirror/",
		"a=b\r\n  hub.image.name.prefix : mirror\\:5000\r\n": "mirror:5000",
		"hub.image.name.prefix mirror":                       "mirror",
		"hub.image.name.prefix=a\nhub.image.name.prefix=b":   "b",
		"hub.image.name.prefix=\na=b":                        "",
		"#hub.image.name.prefix=mirror":                      "",
		"hub.image.name.prefixes=mirror":                     "",
	} {
		if got := text.mirror(); got != want || text.needsParser() {
			t.Errorf("%q: got %q, want %q from a plain line", text, got, want)
		}
	}
}

func TestSomePropertiesLeaveTheImageToTestcontainers(t *testing.T) {
	for _, text := range []properties{
		"tc.host=unix:///absent",
		"docker.host=unix:///absent",
		"hub.image.name.prefix=${MIRROR}",
		"hub.image.name.prefix=\\\n  mirror",
	} {
		if cliMatchesTestcontainers(t.Context(), text) {
			t.Errorf("%q: the docker command would choose the image", text)
		}
	}
}
