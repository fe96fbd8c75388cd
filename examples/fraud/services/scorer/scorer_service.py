"""Sends large payments to a review."""

from fraud.events import Decision, Payment, Verdict
from fraud.runtime import Context, Message, Reject
from fraud.services import scorer


class Scorer(scorer.Handler):
    def __init__(self, settings: scorer.Settings) -> None:
        self.limit = settings.limit

    def on_payments(self, message: Message[str, Payment], context: Context, output: scorer.Output) -> None:
        payment = message.value
        if payment.amount <= 0:
            raise Reject(f"payment {payment.id} has no positive amount")
        decision = Decision.ACCEPT if payment.amount <= self.limit else Decision.REVIEW
        output.send_verdicts(message.key, Verdict(payment_id=payment.id, decision=decision))


def main() -> None:
    scorer.run(Scorer(scorer.Settings.from_env()))
