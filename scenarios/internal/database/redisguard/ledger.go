package redisguard

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
)

// ledger knows which keys of a logical database the test has written. Each method gets a client of that database.
type ledger interface {
	join(ctx context.Context, db *redis.Client) error
	// admit claims the keys that commands write. It refuses a command that would change anything else.
	admit(ctx context.Context, db *redis.Client, commands []Command) ([]admission, []note, error)
	// settle ends the claims of commands that the server has answered.
	settle(ctx context.Context, db *redis.Client, keys []string) ([]note, error)
	// leave deletes the test's keys.
	leave(ctx context.Context, db *redis.Client, joined bool) ([]note, error)
}

type admission struct {
	admitted bool
	claimed  []string
}

var (
	//go:embed ledger.lua
	ledgerCode string
	//go:embed ledger_calls.lua
	callsCode string
	//go:embed confine.lua
	confineCode string
)

// KeyPrefix begins the names of the ledger's own keys.
const KeyPrefix = "effectonce:"

const ledgerKey = KeyPrefix + "ledger"

// codeOnOneLine returns the ledger's Lua code for the prelude. It is one line, so that a handler's script keeps its line numbers.
func codeOnOneLine() string {
	var code []string
	for line := range strings.Lines(ledgerCode + confineCode) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "--") {
			code = append(code, line)
		}
	}
	return strings.Join(code, " ")
}

// prelude stands before each script of a test, on the script's first line. It replaces the table redis, and the table server,
// which is Valkey's name for it.
func (g *Guard) prelude(db int) string {
	return fmt.Sprintf("local redis = (function() local server, test, here, there = redis, '%s', '%d', '%d' %s end)() local server = redis ",
		g.onServer.test, db, g.onServer.home, g.code)
}

// onServer is the ledger that lies beside the keys. It notices what others do to them, and it outlives a killed run.
type onServer struct {
	test   string
	home   int // the database of the URL
	script *redis.Script
}

func newOnServer(test string, home int) onServer {
	const variables = "local server, test, here, there = redis, table.remove(ARGV, 1), table.remove(ARGV, 1), table.remove(ARGV, 1)\n"
	return onServer{test, home, redis.NewScript(variables + ledgerCode + callsCode)}
}

func (l onServer) arguments(db *redis.Client, name string, joined bool, arguments []string) []string {
	joinedFlag := ""
	if joined {
		joinedFlag = "1"
	}
	header := []string{l.test, strconv.Itoa(db.Options().DB), strconv.Itoa(l.home), name, joinedFlag}
	return slices.Concat(header, arguments)
}

// call runs the function of ledger_calls.lua with this name.
func (l onServer) call(ctx context.Context, db *redis.Client, name string, joined bool, arguments ...string) ([]string, []note, error) {
	return readReply(l.script.Run(ctx, db, nil, l.arguments(db, name, joined, arguments)))
}

// readReply decodes the two lists that a call returns: its result, and the notes as pairs of a kind and a subject.
func readReply(reply *redis.Cmd) (result []string, notes []note, err error) {
	lists, err := reply.Slice()
	if err != nil {
		return nil, nil, err
	}
	var words [2][]string
	for i := range min(len(lists), len(words)) {
		list, _ := lists[i].([]any)
		for _, word := range list {
			words[i] = append(words[i], fmt.Sprint(word))
		}
	}
	for pair := range slices.Chunk(words[1], 2) {
		notes = append(notes, note{noteKind(pair[0]), pair[1]})
	}
	return words[0], notes, nil
}

var errNoSpareDatabase = errors.New("no other logical database is empty and unused")

// borrow joins a database that is empty, and that no client has selected.
func (l onServer) borrow(ctx context.Context, home *redis.Client) (db int, err error) {
	clients, err := home.ClientList(ctx).Result()
	if err != nil {
		return 0, err
	}
	found, _, err := l.call(ctx, home, "borrow", false, clients)
	if err != nil {
		return 0, err
	}
	if found == nil {
		return 0, errNoSpareDatabase
	}
	return strconv.Atoi(found[0])
}

func (l onServer) join(ctx context.Context, db *redis.Client) error {
	_, _, err := l.call(ctx, db, "join", false)
	return err
}

func (l onServer) admit(ctx context.Context, db *redis.Client, commands []Command) (admissions []admission, notes []note, err error) {
	batch := db.Pipeline()
	replies := make([]*redis.Cmd, len(commands))
	for i, command := range commands {
		replies[i] = l.script.EvalSha(ctx, batch, nil, l.arguments(db, "admit", true, command))
	}
	_, _ = batch.Exec(ctx) // each reply has its error
	for i, reply := range replies {
		if redis.HasErrorPrefix(reply.Err(), "NOSCRIPT") {
			reply = l.script.Eval(ctx, db, nil, l.arguments(db, "admit", true, commands[i]))
		}
		result, notesSoFar, replyErr := readReply(reply)
		err = errors.Join(err, replyErr)
		if replyErr != nil {
			admissions = append(admissions, admission{})
			continue
		}
		admissions = append(admissions, admission{admitted: result[0] == "admitted", claimed: result[1:]})
		notes = notesSoFar // each reply has all notes of the test
	}
	return admissions, notes, err
}

func (l onServer) settle(ctx context.Context, db *redis.Client, keys []string) ([]note, error) {
	_, notes, err := l.call(ctx, db, "settle", true, keys...)
	return notes, err
}

func (l onServer) leave(ctx context.Context, db *redis.Client, joined bool) ([]note, error) {
	_, notes, err := l.leaveBy(ctx, db, "release", joined)
	return notes, err
}

// leaveBy releases the test's keys page by page with the named call, and then leaves the database. It returns the keys that the
// call has given up without deleting them.
func (l onServer) leaveBy(ctx context.Context, db *redis.Client, release string, joined bool) (kept []string, _ []note, _ error) {
	cursor := "0"
	for {
		result, _, err := l.call(ctx, db, release, joined, cursor)
		if err != nil {
			return kept, nil, err
		}
		kept = append(kept, result[1:]...)
		cursor = result[0]
		if cursor == "0" {
			_, notes, err := l.call(ctx, db, "leave", joined)
			return kept, notes, err
		}
	}
}
