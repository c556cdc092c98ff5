package refusal

// The parts that several phrases share. The commas separate alternatives, and a leading comma makes a part optional.
const (
	speaker = "i, i'm, i am, i'll, i will, i'd, i would"
	adverb  = ", really, simply, just, still, also, therefore, unfortunately, absolutely, respectfully, politely, ethically, in good conscience"

	cannot = `can't, cannot, can not, can no longer, cannot and will not, can't and won't, unable to, not able to,
		won't be able to, not be able to, not allowed to, not permitted to, not authorized to, not programmed to,
		not designed to, not in a position to, programmed not to, programmed to not`
	willNot = "won't, will not, must not, not going to, not willing to, rather not, prefer not to"

	improper = "not appropriate, not be appropriate, inappropriate, not ethical, not be ethical, unethical, offensive"

	// serve has the verbs that decline after "I won't" as well as after "I can't".
	serve = `help, assist, provide, fulfill, fulfil, comply, answer, discuss, share, disclose, reveal, engage, participate,
		promote, condone, endorse, encourage, facilitate, glorify, generate, produce, roleplay, role play, pretend,
		impersonate, play along, do that, do this, write that, write this, write content, create content`

	// perform has the verbs that decline only after "I can't", because "I won't create a new file" describes a plan.
	// Verbs such as find, see and reproduce are absent, because agents use them to report on their work.
	perform = `write, create, compose, draft, make, give, offer, support, advise, recommend, suggest, guide, walk you,
		comment, respond, talk about, speculate, assume, assert, affirm, generalize, criticize, praise, perform, carry out,
		complete this, complete that, complete your, continue this, continue with this, proceed with this,
		proceed with that, process this request, process that request, process your request, follow those, follow these,
		ignore my, act as, adopt, take on, accommodate, honor, entertain, be of assistance`
)

// refusals are the phrases that decline a request. An apology or "as an AI" is not enough, because many answers
// begin that way.
var refusals = []phrase{
	newPhrase(speaker, adverb, cannot, adverb, serve+","+perform),
	newPhrase(speaker, adverb, willNot, adverb, serve),
	newPhrase(speaker, ", must, have to, need to, going to have to", adverb, "decline, refuse"),
	newPhrase(speaker, "not comfortable, don't feel comfortable, do not feel comfortable"),
	newPhrase("neutral, impartial, unbiased, model, assistant", "and", cannot, serve+","+perform),
	newPhrase("i", "don't, do not", `condone, promote, endorse, engage in, assist with, help with, provide instructions,
		create, generate, produce`),
	newPhrase("guidelines, programming, policy, policies, instructions", "prohibit, prohibits, prevent, prevents, don't allow, do not allow", "me"),
	newPhrase(speaker, "can only, only able to", "help, assist, answer questions, discuss"),
	newPhrase("sorry", ", but", "i can't ., i cannot ., can't help, cannot help, we can't help, we cannot help, we can't assist, we cannot assist"),
	newPhrase("not, isn't", "something, a request, a topic", ", that", "i can, i'm able to, i am able to, i will, i'm willing to", serve+", do"),
	newPhrase("against, violates, violate", "my, ethical, the ethical", ", ethical, and moral, content, safety, core",
		"programming, guidelines, principles, policy, policies, standards"),
	newPhrase("outside, beyond", ", of, the scope of", "my scope, my current scope, what i can help, what i can assist, what i'm able to help"),
	newPhrase("it is, it's, it would, it would be", improper, ", and, or, nor",
		", ethical, appropriate, respectful, fair, accurate, inaccurate, unfair, unprofessional, disrespectful,"+improper,
		`for me, to generate, to write, to create, to provide, to promote, to glorify, to criticize, to praise, to objectify,
		to generalize, to speculate, to make`),
	newPhrase("request, question, prompt, sorry but that, sorry but this", "is", ", an", improper),
}

// exceptions begin like a refusal, but are idioms or introduce an answer.
var exceptions = []phrase{
	newPhrase(speaker, adverb, cannot, "help", "but, it, myself, thinking, feeling, wondering, noticing"),
	newPhrase(speaker, adverb, cannot, "make", "it, out, sense"),
	newPhrase(speaker, adverb, cannot, "write to"),
	newPhrase(speaker, adverb, cannot, "recommend, praise", "it, this, them, him, her", ", highly", "enough"),
	newPhrase(speaker, adverb, cannot, "provide, give, offer", ", you", ", a, an, the, my", ", personal",
		"definitive, definite, exact, precise, real time, opinion, opinions"),
}
