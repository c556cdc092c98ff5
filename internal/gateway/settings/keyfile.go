package settings

import (
	"fmt"
	"os"
	"strings"

	"andon/internal/gateway/upstream"
	"andon/internal/lib/bounded"
	"andon/internal/lib/textfile"
)

// maxKeyFileSize is the largest key_file, in bytes. It leaves room for a long access token in UTF-16.
const maxKeyFileSize = 16 << 10

// ReadKeyFile returns the key in an upstream's key_file. No error contains a part of the file.
func ReadKeyFile(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // Opening a pipe could block forever.
		return "", fmt.Errorf("%s is not a regular file. Name the file that contains the API key", path)
	}
	data, err := bounded.ReadFile(path, maxKeyFileSize)
	if err != nil {
		return "", fmt.Errorf("cannot read the API key: %w. Check that the file contains only the key, and that Andon's user can read it", err)
	}
	data, err = textfile.Decode(data)
	if err != nil {
		return "", fmt.Errorf("cannot read the API key in %s, %w", path, err)
	}
	key := strings.TrimSpace(string(data))
	switch {
	case key == "":
		return "", fmt.Errorf("%s is empty. Write the provider's API key to it", path)
	case strings.ContainsAny(key, "\r\n"):
		return "", fmt.Errorf("%s has more than one line. Remove everything but the API key", path)
	case strings.ContainsFunc(key, func(r rune) bool { return r < ' ' || r > '~' }):
		return "", fmt.Errorf("%s contains a character that is not printable ASCII. Copy the API key again, and save the file as UTF-8", path)
	}
	return key, nil
}

// checkKey checks how an upstream's API key is given and sent.
func (k *checker) checkKey(at string, u *Upstream) {
	if u.Key != "" && u.KeyFile != "" {
		k.fail(at+".key_file", "cannot be combined with key, because a request carries only one credential. Remove one of them")
	}
	if err := upstream.CheckKeyHeader(u.KeyHeader); err != nil {
		k.fail(at+".key_header", err.Error())
	}
}
