package core

import (
	"andon/internal/control/records/export"
	"andon/internal/control/state"
)

// ExportFor returns the source of an operator's STIX and OCSF exports.
func (c *Core) ExportFor(op *state.Operator) export.Source {
	return export.Source{View: c.View, Log: c.Cfg.Log, Reader: op}
}
