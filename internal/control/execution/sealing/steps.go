package sealing

import (
	"andon/internal/control/core"
	"andon/internal/domain/execution/custody"
	"andon/internal/ops"
)

func (c *Service) stepRoutes() []core.Route {
	return []core.Route{
		handleStep(c, ops.AddCopy, custody.TypeListed),
		handleStep(c, ops.DeclareInventory, custody.TypeDeclared),
		handleStep(c, ops.OfferTransfer, custody.TypeOffered),
		handleStep(c, ops.AcceptTransfer, custody.TypeTaken),
		handleStep(c, ops.WithdrawCredential, custody.TypeCredential),
		handleStep(c, ops.ProposeCustody, custody.TypeProposed),
		handleStep(c, ops.ApproveCustody, custody.TypeApproved),
		handleStep(c, ops.WithdrawCustody, custody.TypeWithdrawn),
		handleStep(c, ops.SealCustody, custody.TypeSealed),
		handleStep(c, ops.UnsealCustody, custody.TypeUnsealed),
		handleStep(c, ops.CheckLegalHold, custody.TypeLegalHold),
		handleStep(c, ops.DestroyCopy, custody.TypeDestroying),
		handleStep(c, ops.MarkOutOfControl, custody.TypeOut),
		handleStep(c, ops.WitnessDestruction, custody.TypeWitnessed),
		handleStep(c, ops.CloseDestruction, custody.TypeDestroyed),
	}
}

// handleStep returns the route of one kind of step. Step is always a pointer to T.
func handleStep[T any, Step interface {
	*T
	custody.StepBody
}](c *Service, op ops.Op[T, custody.CaseView], kind string) core.Route {
	return core.HandleBody(op, func(cl *core.Call, body T) (custody.CaseView, error) {
		return c.takeStep(cl, kind, Step(&body))
	})
}

// takeStep adds a step to the custody record in the request's path.
func (c *Service) takeStep(cl *core.Call, kind string, step custody.StepBody) (custody.CaseView, error) {
	if core.Irreversible[kind] {
		if err := cl.StepUp(kind); err != nil {
			return custody.CaseView{}, err
		}
	}
	id := cl.R.PathValue("id")
	target := cl.R.PathValue("copy") + cl.R.PathValue("transfer") // A path has at most one of them.
	if err := c.CustodyStep(cl.R.Context(), cl.Op, id, target, kind, step); err != nil {
		return custody.CaseView{}, err
	}
	return c.ShowCase(id)
}
