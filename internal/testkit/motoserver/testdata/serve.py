"""Runs moto's server with a lock around deleting from an SQS queue.

Moto replaces the queue's list without its lock, which drops messages that are
sent at the same time.
"""

from moto import server
from moto.sqs.models import Queue

unlocked_delete = Queue.delete_message


def delete_message(queue: Queue, receipt_handle: str) -> None:
    with queue._messages_lock:
        unlocked_delete(queue, receipt_handle)


Queue.delete_message = delete_message
server.main()
