package access

import "testing"

func TestDetectDesktop_SSHAndDisplays(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		system, variable string
		remote, display  bool
	}{
		{"linux", "", false, false}, {"linux", "DISPLAY", false, true}, {"linux", "WAYLAND_DISPLAY", false, true},
		{"darwin", "", false, true}, {"darwin", "SSH_CONNECTION", true, true},
	} {
		env := map[string]string{tc.variable: "set"}
		if remote, display := detectDesktop(func(name string) string { return env[name] }, tc.system); remote != tc.remote || display != tc.display {
			t.Errorf("%+v: got %t, %t", tc, remote, display)
		}
	}
}
