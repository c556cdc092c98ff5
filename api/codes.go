package api

// Codes maps the codes of problems to their status and title. Programs compare the codes, so
// they never change.
var Codes = map[string]code{
	"invalid_json":         {400, "The request body is not valid JSON"},
	"unknown_field":        {400, "The request has an unknown field"},
	"invalid_header":       {400, "A request header is not valid"},
	"invalid_query":        {400, "A query parameter is not valid"},
	"unauthenticated":      {401, "A valid operator token is required"},
	"forbidden":            {403, "Your role does not allow this action"},
	"unknown_route":        {404, "There is no API endpoint at this path"},
	"not_found":            {404, "Not found"},
	"not_answered":         {504, "Not every gateway responded in time"},
	"method_not_allowed":   {405, "This endpoint does not support the HTTP method"},
	"idempotency_conflict": {409, "The idempotency key was used for another request"},
	"not_in_force":         {409, "The correction is no longer active"},
	"point_live":           {409, "The gateway is still connected"},
	"too_many_apps":        {409, "Too many applications are registered"},
	"list_in_use":          {409, "A correction still uses the list"},
	"list_shrinks":         {409, "Most of the list would be removed"},
	"in_custody":           {409, "The model's weights have a custody record for sealing or destruction"},
	"out_of_order":         {409, "An earlier step must be completed first"},
	"not_independent":      {409, "A different operator must perform this action"},
	"body_too_large":       {413, "The request body is too large"},
	"invalid_field":        {422, "A field is not valid"},
	"unknown_model":        {422, "The model is unknown"},
	"unknown_version":      {422, "No gateway has this model version"},
	"unknown_list":         {422, "The list does not exist"},
	"loosening":            {422, "The change would weaken the correction"},
	"order_too_large":      {422, "The policy for the gateways would be too large"},
	"internal":             {500, "An internal error occurred"},
	"ledger_unavailable":   {503, "The audit log cannot be written"},
	"ledger_unsure":        {503, "The command may or may not have been saved"},
	"leader_lost":          {502, "The outcome of the request is unknown"},
	"no_leader":            {503, "No control plane is the leader"},
	"unavailable":          {503, "The service is unavailable"},
	"ledger_full":          {507, "The disk that stores the audit log is full"},

	"not_authorised":  {403, "The approval rules do not allow your roles to do this"},
	"approval_needed": {403, "Another operator must approve this change first"},
	"approval_closed": {409, "The approval request is no longer open"},
	"approval_twice":  {409, "You have already given your decision"},
	"approval_open":   {409, "An identical approval request is already open"},
	"limit_reached":   {403, "Another operator must first confirm or review your earlier actions"},

	"no_plan":        {404, "No incident response plan is active"},
	"plan_faulty":    {422, "The plan is not valid"},
	"plan_locks_out": {409, "The plan would leave nobody able to assign roles"},
	"plan_changed":   {409, "The active version of the plan has changed"},

	"own_finding":      {403, "You cannot waive a readiness finding about yourself"},
	"too_many_waivers": {409, "Too many readiness findings are waived"},
	"waiver_over":      {409, "The waiver is no longer active"},

	"login_failed":        {401, "Login failed"},
	"step_up_needed":      {403, "Authenticate again to continue"},
	"cross_origin":        {403, "Cross-origin requests are not allowed"},
	"operator_exists":     {409, "An operator with this name already exists"},
	"enrolled":            {409, "The operator is already enrolled"},
	"not_enrolled":        {403, "You must set up your login credentials first"},
	"last_operator":       {409, "At least one administrator must remain"},
	"too_many_api_tokens": {409, "Too many API tokens"},
	"too_many_attempts":   {429, "Too many attempts"},
	"rate_limited":        {429, "Too many requests"},
	"oidc_failed":         {401, "The identity provider's response is not valid"},
	"oidc_unavailable":    {503, "The identity provider cannot be reached"},

	"join_unavailable":   {409, "Gateways cannot join this control plane"},
	"join_token_unknown": {403, "The join token is unknown"},
	"join_token_used":    {403, "The join token has already been used"},
	"join_token_expired": {403, "The join token has expired"},
	"join_token_revoked": {403, "The join token was revoked"},
	"join_token_other":   {403, "The join token is for another gateway"},
	"credential_refused": {403, "The gateway's credential was rejected"},
	"too_many_tokens":    {409, "There are too many unused join tokens"},

	"ca_rotating": {409, "The certificate authority is already being rotated"},
	"ca_in_use":   {409, "Gateways still depend on the certificate authority"},
	"ca_last":     {409, "At least one certificate authority must remain"},

	"signer_unavailable": {503, "A signing key is unavailable"},
	"signer_refused":     {422, "This signing key cannot sign policies"},
	"key_in_use":         {409, "The signing key is already in use"},
	"key_withdrawn":      {409, "The signing key was withdrawn"},

	"incident_full":   {409, "The incident has reached a size limit"},
	"field_changed":   {409, "Another operator has changed this field"},
	"loses_sight":     {409, "Operators would lose access to the incident"},
	"attachment_gone": {410, "The attachment was removed"},
	"attachment_lost": {500, "The attachment cannot be read"},

	"invalid_playbook": {422, "The playbook is not valid"},
	"not_enforceable":  {422, "A correction cannot be enforced"},
	"run_exists":       {409, "The playbook is already running"},
	"run_state":        {409, "The playbook run is at a different step"},
	"bad_signature":    {422, "A signature is not valid"},

	"evidence_lost":    {500, "The evidence cannot be read"},
	"evidence_full":    {507, "The storage for evidence is full"},
	"evidence_missing": {409, "There is no evidence document"},

	"unknown_caller": {401, "The API key is unknown"},

	"nothing_to_restore": {409, "There is nothing to restore"},
	"restoration_state":  {409, "The restoration's current state does not allow this action"},
	"way_back_required":  {409, "The plan requires access to be restored in stages"},
	"changed_since":      {409, "The active corrections have changed since the request was made"},

	"too_many_concerns": {429, "Too many submissions in a short time"},
	"unknown_receipt":   {404, "The receipt code is unknown"},

	"webhook_refused": {401, "The webhook's signature was rejected"},

	"evaluation_refused": {409, "The eval cannot be created or run"},
	"drill_refused":      {409, "The drill cannot start now"},

	"alert_busy": {409, "A test alert is already being sent"},

	"evidence_erased": {410, "The evidence document was erased"},
	"too_many_holds":  {409, "Too many legal holds"},

	"not_recovered": {404, "No item with this ID needs review after the backup was restored"}, "list_changed": {409, "The list has changed in the meantime"},
}
