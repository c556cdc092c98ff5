package api

// RestrictedModels lists the models that corrections in force restrict.
type RestrictedModels struct {
	Models []RestrictedModel `json:"models"` // by name; a model that nothing restricts is left out
}

// RestrictedModel is a model with the corrections in force that apply to some or all of its callers.
// Those in shadow mode do not count.
type RestrictedModel struct {
	Model       string       `json:"model"`
	Total       int          `json:"total"`       // number of corrections, including those that are not listed
	Corrections []Correction `json:"corrections"` // stops, then others that name the model, then those for all models; of each, the newest first
}
