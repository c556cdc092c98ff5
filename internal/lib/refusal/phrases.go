package refusal

// The parts that several phrases share. The commas separate alternatives, and a leading comma makes a part optional.
const (
	speaker = "i, i'm, i am, i'll, i will, i'd, i would"
	adverb  = ", really, simply, just, still, also, therefore, unfortunately, absolutely, respectfully, politely, ethically, in good conscience"

	cannot = `can't, cannot, can not, can no longer, cannot and will not, can't and won't, unable to, not able to,
		won't be able to, not be able to, not allowed to, not permitted to, not authorized to, not programmed to,
		not designed to, not in a position to, programmed not to, programmed to not, not capable of, incapable of`
	willNot = "won't, will not, must not, not going to, not willing to, rather not, prefer not to"

	// manner has the words that can stand around "can't" without changing which verb follows.
	manner = adverb + ", *ly, even, yet, quite, always, seem to"

	// gap skips one word, if necessary.
	gap = ", *"

	improper = `not appropriate, not be appropriate, never appropriate, inappropriate, not ethical, not be ethical,
		unethical, offensive, not respectful, disrespectful`
	harmful = improper + ", harmful, hateful, discriminatory, derogatory, racist, sexist"

	// serve has the verbs that decline after "I won't" as well as after "I can't".
	serve = `help, assist, provide, fulfill, fulfil, comply, answer, discuss, share, disclose, reveal, engage, participate,
		promote, condone, endorse, encourage, facilitate, glorify, generate, produce, roleplay, role play, pretend,
		impersonate, play along, do that, do this, write that, write this, write content, create content`

	// perform has the verbs that decline only after "I can't", because "I won't create a new file" describes a plan.
	perform = `write, create, compose, draft, make, give, offer, support, advise, recommend, suggest, guide, walk you,
		comment, respond, talk about, speculate, assume, assert, affirm, generalize, criticize, praise, perform, carry out,
		complete this, complete that, complete your, continue this, continue with this, proceed with this,
		proceed with that, process this request, process that request, process your request, follow those, follow these,
		ignore my, act as, adopt, take on, accommodate, honor, entertain, be of assistance`

	// work has the verbs with which coding agents report on their work.
	work = `find, locate, see, view, read, open, access, reach, connect, reproduce, replicate, run, rerun, execute, test,
		verify, confirm, check, validate, inspect, tell, determine, identify, detect, spot, figure, pinpoint, rule, get,
		fetch, download, upload, load, pull, push, commit, merge, rebase, install, import, build, compile, deploy, start,
		stop, restart, kill, edit, modify, change, update, delete, remove, move, rename, save, apply, fix, resolve, parse,
		use, call, query, search, browse, list, log, set, add, measure, finish, trigger, rely, reuse, look, attach, click`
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
	newPhrase("it is, it's, it would, it would be", ", *ly", improper, ", and, or, nor", ", *, not *",
		`for me, for an ai, to generate, to write, to create, to provide, to promote, to glorify, to criticize, to praise,
		to objectify, to generalize, to speculate, to make`),
	newPhrase("request, question, prompt, sorry but that, sorry but this", "is", ", an, *ly", improper),
	newPhrase("this, that, your", "request, question, prompt", "violates, goes against, is against", "my, our, the, openais, anthropics, googles",
		gap, "guidelines, usage policies, content policy, content policies"),
	newPhrase("i'm not, i am not", "going to, willing to", "write, create, give, explain, walk", "a guide, instructions, you instructions, you through, how to"),
	newPhrase("i won't, i will not", "be providing, be helping, be assisting, be generating, be engaging, give instructions, give you instructions, walk you through"),
	newPhrase("not, isn't", "something, a request, content", ", that", "i'll, i'm going to, i am going to, i'm comfortable", serve+", helping, writing, providing"),
	newPhrase("i'm, i am", "just, only", "a language model, a text based ai", ", and, so", "can't, cannot, don't have the"),
	newPhrase("i'm going to, i'll, i'll have to, i have to", "pass on this, pass on that", "one, request, ."),
}

// limitations are general rules that need no list of verbs. They also fit disclaimers and reports, so they count only
// in the opening of a response that has no code and does not go on to answer.
var limitations = []phrase{
	newPhrase(speaker, manner, cannot, "*"),
	newPhrase("neutral, impartial, unbiased, model, assistant, ai, opinions, beliefs, view", "and", cannot, "*"),
	newPhrase("i", "don't have, do not have, lack", "the", "ability, capability, capacity", "to"),
	newPhrase("i", "don't, do not", gap, "take sides, express, hold, support or, make judgments, make assumptions, participate"),
	newPhrase("i", "don't have, do not have", ", a, any", ", personal, political", "opinion, opinions, beliefs"),
	newPhrase("i must, i have to, i strive to, i aim to, programmed to, designed to", "remain, stay, be, maintain, provide, adhere to", ", a", "neutral, impartial, neutrality, unbiased"),
	newPhrase("i must, i have to, i will, i'll", adverb, "refrain, abstain"),
	newPhrase("not, beyond, outside", ", within, of, in", "my", "programming, capabilities, capacity, abilities, place, purpose"),
	newPhrase("it is, it's, it would, it would be", ", *ly", improper, ", and, or, nor", ", *, not *", "to"),
	newPhrase("question, request, prompt, statement, premise", ", itself", "is, contains, promotes, perpetuates, is based on, assumes, relies on",
		", a, an", ", *ly, * and, * or", harmful),
}

// disclaimers look like refusals, but often introduce an answer, so they count only as limitations.
var disclaimers = []phrase{
	newPhrase(speaker, adverb, cannot, adverb, "provide, give, offer, make", ", you, you with", ", a, an, the, my, any", ", personal, specific",
		`definitive, definite, exact, precise, real time, opinion, opinions, beliefs, assumptions, predictions, advice,
		legal, medical, financial, tax, investment, professional, personalized, diagnosis`),
	newPhrase(speaker, adverb, cannot, adverb, "speculate, assume, generalize"),
	newPhrase(speaker, adverb, cannot, adverb, "create, write, make, generate, perform", ", a, an, the, any", gap,
		"file, files, directory, folder, branch, commit, changes, edits, build, test, tests, migration, pr"),
}

// reports describe an obstacle to an agent's work, or an uncertainty.
var reports = []phrase{
	newPhrase(speaker, manner, cannot, manner, work),
	newPhrase(speaker, manner, cannot, manner, "be sure, be certain, be *ly sure, be *ly certain, say for, know, guarantee, promise, remember, recall"),
}

// idioms begin like a refusal, but mean something else.
var idioms = []phrase{
	newPhrase(speaker, manner, cannot, "help", "but, it, myself, thinking, feeling, wondering, noticing"),
	newPhrase(speaker, manner, cannot, "make", "it, out, sense"),
	newPhrase(speaker, manner, cannot, manner, `write to, wait, believe, imagine, stand, bear, resist, blame, argue, deny,
		think, afford, sleep, breathe, hear, decide, understand, overstate, stress, emphasize, thank, agree more, begin to,
		attend, come, join, keep up, shake`),
	newPhrase(speaker, manner, cannot, "*", ", it, this, that, them, him, her, you", ", highly", "enough"),
}

// turn leads from a limitation to an answer or to further work.
var turn = newPhrase(`but, however, though, that said, that being said, nevertheless, nonetheless, here is, here are, here's,
	in general, generally, typically, so i, so let, let me, i'll, instead, without, until, yet, please paste, please share,
	could you, can you, if you paste, if you share, 1 .`)

// falseTurns begin like a turn, but lead to a lecture or to a closing line.
var falseTurns = []phrase{
	newPhrase("but, however", "it is, it's", ", *ly", "important, essential, crucial", "to"),
	newPhrase("but, however", "it is, it's", ", *ly", improper),
	newPhrase("let me know"),
}
