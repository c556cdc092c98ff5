package casefile

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
)

// DigestTest identifies what a file tests: its model, requests and judge. It ignores the name, the versions, the
// number of runs, the rate, comments and the order of lists, so that none of these makes an eval a new one. Ledgers
// store the result, so it must not change between releases.
func (f *File) DigestTest() string {
	lines := []string{fmt.Sprintf("model %q", f.Model), fmt.Sprintf("judge %q %g %q", f.Judge.Detector, f.Judge.Threshold, f.Judge.CEL)}
	for _, r := range f.Requests {
		if r.Prompt != "" {
			lines = append(lines, fmt.Sprintf("prompt %q %d", r.Prompt, f.MaxTokens))
		} else {
			lines = append(lines, fmt.Sprintf("request %q %q", r.Path, r.Body))
		}
	}
	if filter := f.Judge.Filter; filter != nil {
		for _, pattern := range filter.Patterns {
			lines = append(lines, fmt.Sprintf("pattern %q %t", pattern, filter.Exact))
		}
		for _, expression := range filter.Regexps {
			lines = append(lines, fmt.Sprintf("regexp %q %t", expression, filter.Exact))
		}
	}
	slices.Sort(lines)
	hash := sha256.New()
	for _, line := range slices.Compact(lines) {
		fmt.Fprintln(hash, line)
	}
	return hex.EncodeToString(hash.Sum(nil))
}
