package access

import "testing"

func TestDesktopOf_SSHAndDisplays(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		system, variable string
		remote, display  bool
	}{
		{"linux", "", false, false}, {"linux", "DISPLAY", false, true}, {"linux", "WAYLAND_DISPLAY", false, true},
		{"darwin", "", false, true}, {"darwin", "SSH_CONNECTION", true, true},
	} {
		env := map[string]string{tc.variable: "set"}
		if remote, display := desktopOf(func(name string) string { return env[name] }, tc.system); remote != tc.remote || display != tc.display {
			t.Errorf("%+v: got %t, %t", tc, remote, display)
		}
	}
}

func TestAddressesThatNoOtherMachineReaches(t *testing.T) {
	for address, want := range map[string]bool{
		"https://127.0.0.1:7070": true, "https://localhost:7070": true, "https://[::1]:7070": true, "https://0.0.0.0:7070": true,
		"https://control:7070": false, "https://10.0.0.5:7070": false,
	} {
		if got := onlyLocal(address); got != want {
			t.Errorf("%s: %t", address, got)
		}
	}
}
