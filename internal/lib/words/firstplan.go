package words

// InitPlan writes the files of a new plan.
var InitPlan = NewVerb("plan.init", "plan", "init")

// FirstPlan returns the action that every hint suggests to an installation without a plan.
func FirstPlan() *Action { return InitPlan.New().Switch("from-installation").Operand("folder", "plan") }
