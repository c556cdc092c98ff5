package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"andon/internal/domain/effect"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/wire/wires"
)

// seller is an entry of gateway.models, as far as it shows which model it serves.
type seller struct {
	*settings.Model
	id       string // what its provider calls it
	model    string // the name by which corrections reach it
	isCloud  bool   // its provider uses the IDs of Bedrock or Vertex AI
	isAzure  bool
	likeness string // equal for entries that seem to serve the same model
}

// upToSize matches a spelling up to the model's size. Sellers end such names as they like: -instruct, -it or -instant.
var upToSize = regexp.MustCompile(`^.*?-[0-9.]+b\b`)

func listSellers(g *settings.Gateway) (all []seller) {
	for i := range g.Models {
		s := seller{Model: &g.Models[i]}
		s.id = cmp.Or(s.UpstreamModel, s.Name)
		s.model, _ = effect.SplitDate(g.SameAs(s.Model))
		s.likeness = effect.Spell(cmp.Or(s.model, s.id)).Model
		s.likeness = cmp.Or(upToSize.FindString(s.likeness), s.likeness)
		s.model = cmp.Or(s.model, s.Name)
		for _, u := range g.Upstreams {
			if u.Name == s.Upstream {
				s.isCloud = u.UsesCloudIDs()
				s.isAzure = u.Auth.Type == settings.AuthAzure || upstream.IsAzure(u.BaseURL)
			}
		}
		all = append(all, s)
	}
	return all
}

// warnOfSellers warns of each entry that a correction on its model's name may miss. Linking entries by default would
// change the meaning of configurations that are older than the setting same_as.
func (k *checker) warnOfSellers() {
	all := listSellers(&k.c.Gateway)
	for i, s := range all {
		isNamed := slices.ContainsFunc(all, func(other seller) bool { return other.SameAs == s.model })
		if s.SameAs != "" || s.Base != "" || isNamed {
			continue
		}
		if warning := cmp.Or(s.describeUnlinked(all), s.describeUnclearID()); warning != "" {
			k.fail(fmt.Sprintf("gateway.models[%d]", i), warning)
		}
	}
}

// rank says how well an entry's model serves as the common name. A larger number is better.
func (s seller) rank() int {
	switch {
	case s.SameAs != "":
		return 3
	case !s.isCloud && s.Name == effect.BareName(s.id) && effect.Spell(s.Name).Date == "": // the maker's own entry
		return 2
	case s.isCloud:
		return 1
	}
	return 0
}

// describeUnlinked returns a warning if another entry seems to serve the same model under another name, or "".
func (s seller) describeUnlinked(all []seller) string {
	alike := slices.DeleteFunc(slices.Clone(all), func(other seller) bool { return other.Base != "" || !s.isLike(other) })
	isElsewhere := func(other seller) bool {
		return other.Name != s.Name && (other.Upstream != s.Upstream || other.SameAs != "")
	}
	if !slices.ContainsFunc(alike, isElsewhere) {
		return ""
	}
	best := slices.MaxFunc(alike, func(a, b seller) int { return a.rank() - b.rank() })
	model := best.model
	if best.rank() == 0 {
		model, _ = effect.SplitDate(effect.BareName(best.id))
		best = alike[slices.IndexFunc(alike, isElsewhere)]
	}
	isLabel := !strings.ContainsAny(s.likeness, "0123456789") // such as "default" on two servers
	isEvident := slices.ContainsFunc(alike, func(o seller) bool { return o.isCloud || o.SameAs != "" || effect.IsSellersID(o.id) })
	if model == s.model || isLabel && !isEvident {
		return ""
	}
	return fmt.Sprintf("%s seems to serve the model %s, as %s does, but most corrections on %[2]s would not apply to it. "+
		"Add same_as: %[2]s to this entry, or same_as: %[4]s if it is a different model", s.Name, model, best.Name, s.model)
}

// isLike reports whether two entries seem to serve one model, by their IDs or by one of the names of s.
func (s seller) isLike(other seller) bool {
	if s.likeness != "" && s.likeness == other.likeness {
		return true
	}
	if s.isCloud || !other.isCloud && other.SameAs == "" {
		return s.isCloud && wires.LegacyName(s.id) == other.SameAs && other.SameAs != ""
	}
	return slices.ContainsFunc(append([]string{s.Name, s.Version}, s.Aliases...), func(name string) bool {
		return name != "" && effect.Spell(name).Model == other.likeness
	})
}

// makersName matches the beginning of the names that Azure suggests for deployments. Any other name gets a warning.
var makersName = regexp.MustCompile(`(?i)^(?:gpt|o[0-9]|codex|text-|dall-e|whisper|tts|sora|claude|deepseek|grok|kimi|llama|meta-|mistral|phi-)`)

// describeUnclearID returns a warning if the entry's ID does not show the maker's name for the model, or "".
func (s seller) describeUnclearID() string {
	const advice = " Set same_as to the name that the model's maker uses, so that corrections on that name apply to this entry"
	switch derived := wires.NormalizeID(s.id); {
	case s.isCloud && derived == "":
		return fmt.Sprintf("Andon cannot tell from the ID %s which model %s serves.", s.id, s.Name) + advice
	case s.isCloud && !wires.ShowsMakersName(s.id):
		return fmt.Sprintf("Andon takes %s for the model %s, but its maker may use another name than the ID %s shows.", s.Name, s.model, s.id) + advice
	case s.isAzure && !makersName.MatchString(s.Name):
		return fmt.Sprintf("Andon cannot tell from the Azure deployment %s which model %s serves.", s.id, s.Name) + advice
	}
	return ""
}
