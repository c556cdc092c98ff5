package ops

import "andon/api"

var mayRecordCriteria = allow("correction.criteria", Actors)

var AddRestorationCriteria = declare[api.NewCriteria, api.Correction](Spec{
	Route:      "POST /corrections/{id}/criteria",
	ID:         "addRestorationCriteria",
	Summary:    "Record conditions that should be met before a correction is lifted",
	Details:    "Criteria cannot be removed. An unmet criterion holds a staged restoration, and a lift warns about it. If the plan makes criteria binding, it also postpones the expiry, and a lift needs override_criteria.",
	Permission: mayRecordCriteria,
	Params:     []Param{correctionID},
})

var MarkRestorationCriterion = declare[api.CriterionTick, api.Correction](Spec{
	Route:      "POST /corrections/{id}/criteria/mark",
	ID:         "markRestorationCriterion",
	Summary:    "Mark one of a correction's restoration criteria as met, or as no longer met",
	Permission: mayRecordCriteria,
	Params:     []Param{correctionID},
})
