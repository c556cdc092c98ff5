package playbook

import (
	"fmt"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/words"
)

// Point is a gateway as it describes itself.
type Point struct {
	Name      string
	Models    []string // models that it serves; empty: unknown
	Detectors []string // classifiers that it can use
	Versions  map[string][]string
	IsUnheard bool // it has not described itself yet
}

// Lacks says why a correction cannot be enforced: what each gateway that serves a model in its
// scope lacks. It skips gateways that have not described themselves yet, which they do with
// their first heartbeat.
func Lacks(c *correction.Correction, points []Point) []string {
	var out []string
	reached := false
	models := slices.DeleteFunc(slices.Clone(c.Scope.Models), func(m string) bool { return len(uses(m)) > 0 })
	for _, p := range points {
		if len(models) > 0 && len(p.Models) > 0 && !slices.ContainsFunc(models, func(m string) bool { return slices.Contains(p.Models, m) }) {
			continue
		}
		reached = true
		var lacks []string
		if d := detector(c); d != "" && !p.IsUnheard && !slices.Contains(p.Detectors, d) {
			lacks = append(lacks, "detector "+d)
		}
		if v := c.Params.Pin; v != "" && len(uses(v)) == 0 {
			for _, m := range models {
				if have := p.Versions[m]; len(have) > 0 && !slices.Contains(have, v) {
					lacks = append(lacks, "version "+words.Clip(v, shownBytes)+" of "+words.Clip(m, shownBytes))
				}
			}
		}
		if len(lacks) > 0 {
			out = append(out, "gateway "+p.Name+" lacks "+strings.Join(lacks, ", "))
		}
	}
	if len(points) > 0 && !reached {
		out = append(out, "no gateway serves "+strings.Join(models, ", "))
	}
	return out
}

// detector returns the classifier that a correction needs, or "".
func detector(c *correction.Correction) string {
	d := c.Params.Detector
	if f := c.Params.Filter; f != nil {
		d = f.Detector
	}
	if c.Params.Filter.NamesBuiltin() || d == correction.DetectorPatterns {
		return ""
	}
	return d
}

// enforceable adds a fault if a known gateway cannot enforce a correction.
func (c *checker) enforceable(at, what string, cor *correction.Correction) {
	for _, lack := range Lacks(cor, c.known.Points) {
		detail := fmt.Sprintf("%s has a correction (%s) that cannot be enforced, because %s", what, cor.Class(), lack)
		if c.known.MayBeStale {
			c.warn(at, detail)
		} else {
			c.add(at, detail)
		}
	}
}
