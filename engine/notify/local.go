package notify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/quotedprintable"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"certbook/engine/system"
	"certbook/schema/display"
)

// sendmail is the command of the local mail server, which every one has.
var sendmail = "/usr/sbin/sendmail"

// run runs the channel's command with a message on its standard input.
func (c *Channel) run(ctx context.Context, message []byte) error {
	argv := make([]string, len(c.Command))
	for i, word := range c.Command {
		argv[i] = word.Value
	}
	return start(ctx, message, argv...)
}

// start runs a program of this machine. It gets few variables, and is killed with all that it
// has started when ctx ends. An error has the first line that it wrote.
func start(ctx context.Context, stdin []byte, argv ...string) error {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=" + os.Getenv("HOME")}
	cmd.Stdin = bytes.NewReader(stdin)
	var out firstBytes
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.SysProcAttr = system.OwnGroup(false)
	cmd.Cancel = func() error { return system.SignalGroup(cmd.Process, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	err := cmd.Run()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) { // a process that it left behind has its output open
		return nil
	}
	if ctx.Err() != nil {
		err = errors.New("it took too long")
	}
	line, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	if line == "" {
		return err
	}
	return fmt.Errorf("%w: %s", err, display.Line(line))
}

// firstBytes keeps the beginning of what is written to it.
type firstBytes []byte

func (b *firstBytes) Write(p []byte) (int, error) {
	*b = append(*b, p[:min(len(p), 1024-len(*b))]...)
	return len(p), nil
}

// mail hands a message to the local mail server.
func (c *Channel) mail(ctx context.Context, m Message) error {
	var text bytes.Buffer
	header := func(name, value string) { fmt.Fprintf(&text, "%s: %s\n", name, value) }
	var to []string
	for _, address := range c.Mail {
		to = append(to, address.Value)
	}
	if c.From.Value != "" {
		header("From", c.From.Value)
	}
	header("To", strings.Join(to, ", "))
	header("Subject", mime.QEncoding.Encode("utf-8", display.Line("Certbook: "+m.Title)))
	header("Date", m.Time.Format(time.RFC1123Z))
	header("Auto-Submitted", "auto-generated") // so that no one's holiday notice answers
	header("MIME-Version", "1.0")
	header("Content-Type", "text/plain; charset=utf-8")
	header("Content-Transfer-Encoding", "quoted-printable")
	text.WriteByte('\n')
	body := quotedprintable.NewWriter(&text)
	if _, err := io.WriteString(body, m.Text+"\n"); err != nil {
		return err
	}
	if err := body.Close(); err != nil {
		return err
	}
	return start(ctx, text.Bytes(), sendmail, "-i", "-t")
}
