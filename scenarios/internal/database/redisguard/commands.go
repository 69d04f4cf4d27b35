package redisguard

import (
	"context"
	"crypto/sha1"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// refusal is a command that no server knows. So the client gets an error in its place, and a transaction with it fails.
func refusal() Command { return Command{"refused by effectonce"} }

// confine returns a harmless command for each one of a batch, and the keys that it has claimed for them.
func (g *Guard) confine(ctx context.Context, db int, batch []Command) (safe []Command, claimed []string, err error) {
	var questions []Command
	var positions []int // of each question in the batch
	for i, command := range batch {
		rewritten, question := g.rewrite(ctx, db, command)
		safe = append(safe, rewritten)
		if question != nil {
			questions = append(questions, question)
			positions = append(positions, i)
		}
	}
	if questions == nil {
		return safe, nil, nil
	}
	answers, err := g.admit(ctx, db, questions)
	for i, a := range answers {
		claimed = append(claimed, a.claimed...)
		if !a.admitted {
			safe[positions[i]] = refusal()
		}
	}
	return safe, claimed, err
}

// rewrite returns what the server gets in place of a command, and the command about which the ledger has to decide first.
func (g *Guard) rewrite(ctx context.Context, db int, c Command) (safe, question Command) {
	switch c.Word(0) {
	case "SCRIPT":
		return g.rewriteScriptCommand(db, c), nil
	case "FUNCTION":
		return g.rewriteFunctionCommand(ctx, db, c), nil
	case "EVAL", "EVALSHA":
		if len(c) >= 3 && g.confinesScripts() {
			return g.confineScript(db, c), keysOfScript(c)
		}
	case "FLUSHDB", "FLUSHALL":
		if g.confinesScripts() {
			return g.confineScript(db, Command{"EVAL", flushScript, "0"}), nil
		}
	}
	if isHarmless(c) {
		return c, nil
	}
	return c, c
}

// rewriteScriptCommand allows SCRIPT LOAD and SCRIPT EXISTS. A script whose text the guard has not seen counts as missing;
// see confineScript.
func (g *Guard) rewriteScriptCommand(db int, c Command) Command {
	if c.Word(1) == "LOAD" && len(c) == 3 {
		g.scripts.Store(hashOf(c[2]), c[2])
		return c
	}
	if c.Word(1) != "EXISTS" {
		return g.refuseSubcommand(db, c)
	}
	if g.confinesScripts() {
		for i := 2; i < len(c); i++ {
			if _, known := g.scripts.Load(strings.ToLower(c[i])); !known {
				c[i] = noScript()
			}
		}
	}
	return c
}

// rewriteFunctionCommand allows FUNCTION LIST, and a FUNCTION LOAD that leaves the server's libraries as they are.
func (g *Guard) rewriteFunctionCommand(ctx context.Context, db int, c Command) Command {
	switch c.Word(1) {
	case "LIST":
		return c
	case "LOAD":
		if c.Word(2) != "REPLACE" || g.replacesNothing(ctx, c[len(c)-1]) {
			return c
		}
	}
	return g.refuseSubcommand(db, c)
}

func (g *Guard) refuseSubcommand(db int, c Command) Command {
	g.tell(db, note{refused, c.Word(0) + " " + c.Word(1)})
	return refusal()
}

// isHarmless reports whether a command concerns only its connection, or only asks about the server.
func isHarmless(c Command) bool {
	switch c.Word(0) {
	case "AUTH", "HELLO", "SELECT", "RESET", "QUIT", "PING", "ECHO", "INFO", "ROLE", "TIME", "COMMAND",
		"SCRIPT", "FUNCTION", "MULTI", "EXEC", "DISCARD", "UNWATCH":
		return true
	case "CLIENT":
		return !slices.Contains([]string{"KILL", "PAUSE", "UNPAUSE", "UNBLOCK"}, c.Word(1))
	case "CONFIG":
		return c.Word(1) == "GET"
	}
	return false
}

// flushScript stands in for FLUSHDB and FLUSHALL. It deletes only the test's keys.
const flushScript = `for _, key in ipairs(redis.owned()) do redis.call('DEL', key) end return redis.status_reply('OK')`

func hashOf(script string) string { return fmt.Sprintf("%x", sha1.Sum([]byte(script))) }

// noScript is a hash that the server does not know, so that the client sends the script itself.
func noScript() string { return strings.Repeat("0", 2*sha1.Size) }

// confineScript sends each redis.call of a script through the ledger, because a script can make up keys. The server may have the
// same script from the real service, without that check. So the guard runs only scripts whose text it has seen.
func (g *Guard) confineScript(db int, c Command) Command {
	script := c[1]
	if c.Word(0) == "EVAL" {
		g.scripts.Store(hashOf(script), script)
	} else if text, known := g.scripts.Load(strings.ToLower(script)); known {
		script = text.(string)
	} else {
		return slices.Concat(Command{c[0], noScript()}, c[2:])
	}
	shebang := ""
	if strings.HasPrefix(script, "#!") {
		shebang, script, _ = strings.Cut(script, "\n")
		shebang += "\n"
	}
	return slices.Concat(Command{"EVAL", shebang + g.prelude(db) + script}, c[2:])
}

// keysOfScript returns a command that reads the keys which a script declares.
func keysOfScript(c Command) Command {
	declared, _ := strconv.Atoi(c[2])
	arguments := c[3:]
	count := min(max(declared, 0), len(arguments))
	return slices.Concat(Command{"EXISTS"}, arguments[:count])
}

// FirstKeys returns the keys that a script declares, or else the first argument, which is a key in most commands.
func (c Command) FirstKeys() []string {
	name := c.Word(0)
	switch {
	case len(c) < 2 || isHarmless(c):
		return nil
	case len(c) >= 3 && (strings.HasPrefix(name, "EVAL") || strings.HasPrefix(name, "FCALL")):
		return keysOfScript(c)[1:]
	case slices.Contains([]string{"SCAN", "KEYS", "PUBLISH", "SUBSCRIBE", "XGROUP", "XREAD", "XREADGROUP", "XINFO", "OBJECT"}, name):
		return nil
	}
	return c[1:2]
}

// replacesNothing reports whether the server lacks the library that this code defines, or has the same code.
func (g *Guard) replacesNothing(ctx context.Context, code string) bool {
	shebang, _, _ := strings.Cut(code, "\n")
	libraries, err := g.home.Do(ctx, "FUNCTION", "LIST", "WITHCODE").Slice()
	for _, library := range libraries {
		fields, _ := library.([]any) // the name comes first, and the code last
		if len(fields) < 2 {
			return false
		}
		hasSameName := slices.Contains(strings.Fields(shebang), fmt.Sprint("name=", fields[1]))
		if hasSameName && fields[len(fields)-1] != code {
			return false
		}
	}
	return err == nil
}
