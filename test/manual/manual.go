// Package manual reads examples from the manual, so that tests use exactly what readers copy.
package manual

import (
	"fmt"
	"os"
	"strings"
)

// ReadBlock returns the code block below the line <!-- tested: NAME --> in the page at path. The replacements
// are pairs of an old and a new text, and the block must contain each old one.
func ReadBlock(path, name string, replacements ...string) (string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	_, rest, marked := strings.Cut(string(text), "<!-- tested: "+name+" -->\n```")
	_, rest, _ = strings.Cut(rest, "\n")
	block, _, closed := strings.Cut(rest, "\n```")
	if !marked || !closed {
		return "", fmt.Errorf("%s has no code block directly after the line <!-- tested: %s -->", path, name)
	}
	for i := 0; i < len(replacements); i += 2 {
		if !strings.Contains(block, replacements[i]) {
			return "", fmt.Errorf("the block %s of %s does not contain %q", name, path, replacements[i])
		}
	}
	return strings.NewReplacer(replacements...).Replace(block) + "\n", nil
}
