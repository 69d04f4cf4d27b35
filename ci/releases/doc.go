// Package releases tests that the documented names of the release baccaebc exist, and that what any release stored opens whole.
//
// The code of each release wrote its folder in testdata; only the white space of the JSON and its absolute paths are removed.
// The SQL files are dumps of a store at the commits a30c713 (schema 2) and 2a45bca (schema 4). The files logs.txt and plans.txt
// come from the release's own tests, and were chosen for their words. Package plan reads plans.txt.
//
// The folder b2cd4b3 has only what that release added. Three of its inputs are made up, and then judged and printed by its code:
// the history of the store "sweeper", the log of the handler "lookup", and the scope, search and lockstep in rare-fields.
//
// The folder fdc246f7 also has only what that release added. The histories of the store "by hand" and the logs of the handler "h"
// are made up in its tests, and then judged and printed by its code. It changed no table, Redis key or field of an experiment.
//
// The same holds for the folder 57d6024a, whose histories.txt and logs.txt have made-up inputs. Its folder skips is the part of
// an EFFECTONCE_OUT below the import path, because the gate relates a skip file to the runs beside it.
//
// The folder 357ec4e1 has only what that release added, too. The runs file and busy are on SQLite, so busy is judged again but not
// replayed. The line risk-accepted in logs.txt was added to the log of a real run. The release changed no table or Redis key.
//
// The folder af1a86c7 has only what that release added, and its inputs come from real runs. Each verdict in logs.txt depends on a
// new step or on an accepted harm after a cause. The release changed no table, Redis key or word of a plan.
//
// The folder d9c26a98 also comes from real runs. Its logs.txt, histories.txt and plans.txt have each word that the release
// added, but only some verdicts depend on that word. The release changed no table or Redis key.
//
// The folder baccaebc has what that release added, from real runs. Three inputs are made up: the search's field "unsteady" in the
// run of that name, the plan with renewal=failed, and the log with pool-exhausted. The run relay is judged again but not replayed. The
// release changed no table or Redis key. Its documented_names.txt lists the names that its user docs show or lead to.
//
// Never write these files anew. Add a folder for the next release instead.
package releases
