"""Three workers share the jobs of a topic with one partition. It also runs against Apache Kafka, from 4.2 on.

Usage:
    python work_queue.py localhost:9092
"""

import concurrent.futures
import sys
import time

import ottla


def resize(name, attempt):
    time.sleep(0.05)
    if not name.endswith(".png"):
        raise ValueError(f"{name} is not a picture")
    if name == "owl.png" and attempt == 1:
        raise TimeoutError("the storage does not respond")
    return f"small-{name}"


def work(pictures, thumbnails):
    with pictures.queue("resizers", follow=False) as queue:
        for job in queue:
            try:
                thumbnails.send(resize(job.value, job.attempt))  # the job is done only when this record is stored
            except TimeoutError:
                job.retry()
            except ValueError:
                job.reject()


def run(servers):
    with ottla.connect(servers) as kafka, concurrent.futures.ThreadPoolExecutor(3) as pool:
        for name in ("pictures", "thumbnails"):
            kafka.create_topic(name, partitions=1, exist_ok=True)
        pictures, thumbnails = kafka.topic("pictures", value="str"), kafka.topic("thumbnails", value="str")
        pictures.send_many(["cat.png", "owl.png", "notes.txt", "dog.png"])
        for worker in [pool.submit(work, pictures, thumbnails) for _ in range(3)]:
            worker.result()
        print(*sorted(record.value for record in thumbnails.read(last=3)))


if __name__ == "__main__":
    run(sys.argv[1])
