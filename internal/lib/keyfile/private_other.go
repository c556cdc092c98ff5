//go:build !unix

package keyfile

import "os"

// CheckPrivate only checks that the file exists, because its mode does not say who can read it on this system.
func CheckPrivate(path string) error {
	_, err := os.Stat(path)
	return err
}
