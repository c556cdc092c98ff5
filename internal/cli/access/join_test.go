package access

import "testing"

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
