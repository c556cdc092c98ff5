//go:build unix && !linux

package keyfile

func isSecretMount(string) bool { return false }
