"""What the Python tests share: node processes, foreign clients, and the faults of machines and disks."""
