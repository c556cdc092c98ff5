package restrict

import (
	"slices"

	"andon/api"
	"andon/internal/lib/words"
)

// offerRevocation suggests revoking the API keys whose traffic a new correction stops.
func (c *command) offerRevocation(v *api.Correction) {
	if len(v.RevocableKeys) == 0 {
		return
	}
	args := slices.Clone(v.RevocableKeys)
	if v.Incident != "" {
		args = append(args, "--incident", v.Incident)
	}
	format := "The API key works again when %s ends. If it was leaked or abused, revoke it permanently: %s"
	if len(v.RevocableKeys) > 1 {
		format = "The API keys work again when %s ends. If they were leaked or abused, revoke them permanently: %s"
	}
	c.PrintHint(format, v.ID, words.RevokeKey.With(args...))
}
