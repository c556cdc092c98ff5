package textfile

import "os"

// ReadKey reads a file with a key, a certificate or a token, as Decode does. A file that is not text
// is returned unchanged, so that no error shows a byte of a secret; its parser then refuses it.
func ReadKey(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if text, err := Decode(data); err == nil {
		return text, nil
	}
	return data, nil
}
