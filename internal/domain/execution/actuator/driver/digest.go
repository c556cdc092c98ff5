package driver

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
)

// Digests returns a digest of each actuator by name, so that control planes can compare them. It covers what an
// actuator stops and switches, but not timing, tokens, headers and certificates, which may differ between machines.
// The result is never nil.
func Digests(all []Settings) map[string]string {
	digests := map[string]string{}
	for _, s := range all {
		k, h := s.Kubernetes, s.HTTP
		parts := []any{slices.Sorted(slices.Values(s.Models)), k.Server, k.Namespace, k.Deployment, k.Pause,
			h.DisabledWhen, h.EnabledWhen, s.Command.Disable, s.Command.Enable, s.Command.Check}
		for _, r := range []Request{h.Disable, h.Enable, h.Check} {
			parts = append(parts, r.Method, r.URL, r.Body)
		}
		if k.StatefulSet != "" || k.LeaderWorkerSet != "" { // Other digests stay comparable with those of earlier releases.
			parts = append(parts, k.StatefulSet, k.LeaderWorkerSet)
		}
		sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
		digests[s.Name] = hex.EncodeToString(sum[:])
	}
	return digests
}
